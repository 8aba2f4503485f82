package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// module returns a runner for a module whose only test requires the condition.
func module(t *testing.T, condition string) *runner {
	t.Helper()
	if testing.Short() {
		t.Skip("builds test binaries")
	}
	root := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module m\n",
		"m.go": "package m\n" +
			"func quorum(n int) bool { return n >= 2 }\n" +
			"func join(s string) string { return s + s }\n",
		"m_test.go": "package m\nimport \"testing\"\n" +
			"func TestQuorum(t *testing.T) { if !(" + condition + ") { t.Fail() } }\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	return &runner{root: root, timeout: time.Minute}
}

func TestScoreSkipsMutantsThatDoNotCompile(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := sample{runner: module(t, "quorum(3)"), size: 2, out: &out, mutants: []mutant{
		{file: "m.go", line: 3, column: 39, operator: "ARITHMETIC_BASE"},
		{file: "m.go", line: 2, column: 36, operator: "CONDITIONALS_NEGATION"},
		{file: "m.go", line: 2, column: 36, operator: "CONDITIONALS_BOUNDARY"},
		{file: "beyond-the-sample.go"},
	}}
	require.NoError(t, s.score(3))
	require.ElementsMatch(t, []string{
		"killed   m.go:2:36 CONDITIONALS_NEGATION by . TestQuorum\n",
		"SURVIVED m.go:2:36 CONDITIONALS_BOUNDARY\n",
		"\tfunc quorum(n int) bool { return n > 2 }\n",
		"1 of 2 mutants killed (50%)\n",
	}, slices.Collect(strings.Lines(out.String())))
}

func TestFailingBaselineKillsNothing(t *testing.T) {
	t.Parallel()
	m := mutant{file: "m.go", line: 2, column: 36, operator: "CONDITIONALS_BOUNDARY"}
	_, _, err := module(t, "quorum(1)").test(m)
	require.EqualError(t, err, ". fails without a mutant: . TestQuorum")
}

func TestOperatorMustMatchToken(t *testing.T) {
	_, _, err := mutant{line: 1, column: 3, operator: "INVERT_LOGICAL"}.apply([]byte("a == b\n"))
	require.EqualError(t, err, `operator INVERT_LOGICAL does not apply to "=="`)
}
