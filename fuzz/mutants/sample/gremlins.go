package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"go/scanner"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A mutant replaces one token of a source file.
type mutant struct {
	file         string // relative to the repository root
	line, column int
	operator     string
	tests        []string // packages to test after the mutant's own
}

func (m mutant) position() string { return fmt.Sprintf("%s:%d:%d", m.file, m.line, m.column) }

// replacements returns the pairs of original and mutated token of a Gremlins operator. Its report
// names only the operator and the position.
func replacements(operator string) []string {
	return strings.Split(map[string]string{
		"ARITHMETIC_BASE":       "+ -, - +, * /, / *, % *",
		"CONDITIONALS_BOUNDARY": "< <=, <= <, > >=, >= >",
		"CONDITIONALS_NEGATION": "== !=, != ==, < >=, <= >, > <=, >= <",
		"INCREMENT_DECREMENT":   "++ --, -- ++",
		"INVERT_LOGICAL":        "&& ||, || &&",
		"INVERT_LOOPCTRL":       "break continue, continue break",
	}[operator], ", ")
}

// list returns the mutants of a target, in a fixed order.
func list(ctx context.Context, gremlins string, t target) ([]mutant, error) {
	dir, err := os.MkdirTemp("", "gremlins")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "mutants.json")
	// ARITHMETIC_BASE already includes INVERT_NEGATIVES.
	cmd := exec.CommandContext(ctx, gremlins, "unleash", "--dry-run", "--silent", "--output", file,
		"--invert-logical", "--invert-loopctrl", "--invert-negatives=false",
		"--exclude-files", `_(other|windows)\.go$`, "--exclude-files", cmp.Or(t.exclude, "^$"))
	cmd.Dir = t.dir
	// Even a dry run measures coverage, which is not needed here.
	cmd.Env = append(os.Environ(), "GOFLAGS=-run=^$ -vet=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var report struct {
		Files []struct {
			Name      string `json:"file_name"`
			Mutations []struct {
				Type         string
				Line, Column int
			}
		}
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return nil, fmt.Errorf("report of %s: %w", cmd, err)
	}
	var all []mutant
	for _, f := range report.Files {
		for _, m := range f.Mutations {
			all = append(all, mutant{path.Join(t.dir, f.Name), m.Line, m.Column, m.Type, t.tests})
		}
	}
	slices.SortFunc(all, func(a, b mutant) int {
		return cmp.Or(cmp.Compare(a.position(), b.position()), cmp.Compare(a.operator, b.operator))
	})
	return all, nil
}

// apply returns the mutated source, and its changed line.
func (m mutant) apply(source []byte) (mutated []byte, line string, err error) {
	lines := bytes.SplitAfter(source, []byte("\n"))
	before, rest := lines[m.line-1][:m.column-1], lines[m.line-1][m.column-1:]
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(rest)), rest, nil, 0)
	_, original, _ := s.Scan()
	for _, pair := range replacements(m.operator) {
		if from, to, _ := strings.Cut(pair, " "); from == original.String() {
			lines[m.line-1] = slices.Concat(before, []byte(to), rest[len(from):])
			return bytes.Join(lines, nil), string(bytes.TrimSpace(lines[m.line-1])), nil
		}
	}
	return nil, "", fmt.Errorf("operator %s does not apply to %q", m.operator, original)
}
