package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// solver is a program that takes the place of z3.
func solver(t *testing.T, script string) string {
	file := filepath.Join(t.TempDir(), "z3")
	require.NoError(t, os.WriteFile(file, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	return file
}

func TestWrongAnswersFail(t *testing.T) {
	for _, test := range []struct {
		name, args, script string
		code               int
		says               string
	}{
		{"unknown is no proof", "-only Init", "echo unknown", 1, "WRONG, not unsat"},
		{"a counterexample", "-only Init", "echo sat", 1, "WRONG, not unsat"},
		{"an error in the file", "-only Init", "echo '(error)'; echo unsat", 1, "(error) unsat"},
		{"a crash", "-only Init", "exit 1", 1, "exit status 1"},
		{"all proved", "-only Init", "echo unsat", 0, ", 0 wrong answers"},
		{"a mutant that survives", "-only error:", "echo unsat", 1, "WRONG, not sat"},
		{"an invariant that allows nothing", "-only possible", "echo unsat", 1, "WRONG, not sat"},
		{"no query", "-only none", "echo unsat", 2, ""},
		{"no seed", "-seeds 0", "", 2, ""},
		{"an argument", "all", "", 2, ""},
	} {
		var stdout, stderr strings.Builder
		code := run(strings.Fields(test.args), &stdout, &stderr, solver(t, test.script))
		require.Equal(t, test.code, code, test.name)
		require.Contains(t, stdout.String(), test.says, test.name)
	}
}

func TestSolverThatDoesNotStart(t *testing.T) {
	file := solver(t, "")
	require.NoError(t, os.WriteFile(file, []byte("#!/no/such/program\n"), 0o700))
	var stdout, stderr strings.Builder
	require.Equal(t, 1, run([]string{"-only", "seed 1, proved: Init"}, &stdout, &stderr, file))
	require.Contains(t, stdout.String(), "no such file or directory")
	require.Contains(t, stdout.String(), "WRONG, not unsat")
}

func TestWithoutSolverNothingIsProved(t *testing.T) {
	var stdout, stderr strings.Builder
	require.Equal(t, 3, run(nil, &stdout, &stderr, filepath.Join(t.TempDir(), "z3")))
	require.Contains(t, stderr.String(), "z3 is not installed")
}

// Otherwise an edit of the proof could silently disable a mutant.
func TestEveryMutantApplies(t *testing.T) {
	list, err := queries(1)
	require.NoError(t, err)
	errors := 0
	for _, q := range list {
		if strings.Contains(q.title, " error: ") {
			errors++
		}
	}
	require.Equal(t, strings.Count(errorTable, " | ")/4-1, errors, "one line is the legend")
	p := proof{file: "\n(define-fun f () Bool a)\n(define-fun g () Bool b)"}
	_, err = p.mutate([]string{"", "", "f", "b", ""})
	require.ErrorContains(t, err, "f does not have the text")
}
