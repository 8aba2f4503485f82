// Package mutanttest runs the tests of the package in the working directory with a diff applied.
package mutanttest

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxoscommit/fuzz/mutants"
)

var (
	printedTest = regexp.MustCompile(`(?ms)^ *package \w+_test$.*?^ *}$`)
	checkFound  = regexp.MustCompile(`(?s)(\w+) at step .*?(run \d+)`)
)

// A Mutant is a diff that applies to the package.
type Mutant struct {
	ID, Title string
	overlay   overlay
}

// Each runs a subtest for each diff in a directory. It fails if one no longer applies.
func Each(t *testing.T, dir string, test func(*testing.T, *Mutant)) {
	t.Helper()
	files, err := filepath.Glob(dir + "/*.diff")
	must(t, err)
	if len(files) == 0 {
		t.Fatalf("%s has no diffs", dir)
	}
	for _, file := range files {
		m := &Mutant{ID: strings.TrimSuffix(filepath.Base(file), ".diff")}
		t.Run(m.ID, func(t *testing.T) {
			m.Title, m.overlay = apply(t, m.ID, file)
			test(t, m)
		})
	}
}

// Replace returns a mutant with one more edit: in a file of the package, the only occurrence of old
// becomes text.
func (m *Mutant) Replace(t *testing.T, file, old, text string) *Mutant {
	t.Helper()
	original, err := filepath.Abs(file)
	must(t, err)
	source, err := os.ReadFile(cmp.Or(m.overlay.Replace[original], original))
	must(t, err)
	if n := strings.Count(string(source), old); n != 1 {
		t.Fatalf("%s has %q %d times, want once", file, old, n)
	}
	edited := filepath.Join(t.TempDir(), file)
	must(t, os.WriteFile(edited, []byte(strings.Replace(string(source), old, text, 1)), 0o600))
	next := *m
	next.overlay = overlay{maps.Clone(m.overlay.Replace)}
	next.overlay.Replace[original] = edited
	return &next
}

// GoTest runs the package's test binary with the mutant.
func (m *Mutant) GoTest(t *testing.T, args ...string) (out string, passed bool) {
	t.Helper()
	return goTest(t, m.overlay, args...)
}

// Build builds a main package with the mutant, and returns the path of the program.
func (m *Mutant) Build(t *testing.T, pkg string) (program string) {
	t.Helper()
	return m.overlay.build(t, "build", pkg)
}

// Kill follows a user's workflow: run the Check that args select, paste the generated test, see it
// fail, fix the bug, see it pass. It returns the violated property and the run.
func (m *Mutant) Kill(t *testing.T, args ...string) string {
	t.Helper()
	out, passed := m.GoTest(t, args...)
	found := checkFound.FindStringSubmatch(out)
	if passed || found == nil {
		t.Fatalf("Check misses the bug:\n%s", out)
	}
	paste(t, m.overlay, printedTest.FindString(out), found[1])
	return found[1] + " in " + found[2]
}

// overlay maps source files to the files that replace them.
type overlay struct{ Replace map[string]string }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// apply returns the title of a mutant, and the overlay that puts it into the package.
func apply(t *testing.T, id, file string) (title string, bug overlay) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	title, diff, err := mutants.Split(id, text, func(_, _ string) error { return nil })
	must(t, err)
	here, err := os.Getwd()
	must(t, err)
	file, err = mutants.Overlay(id, diff, here, t.TempDir())
	must(t, err)
	text, err = os.ReadFile(file)
	must(t, err)
	must(t, json.Unmarshal(text, &bug))
	return title, bug
}

// build runs a go command that writes a program with the overlay, and returns the program's path.
func (o overlay) build(t *testing.T, command string, args ...string) (program string) {
	t.Helper()
	dir := t.TempDir()
	file, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "mutant.test")
	text, err := json.Marshal(o)
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
	args = append([]string{command, "-ldflags=-s", "-overlay", file, "-o", program}, args...)
	if text, err = exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return program
}

// goTest builds the tests of the package with an overlay, and runs them in an empty directory.
func goTest(t *testing.T, o overlay, args ...string) (out string, passed bool) {
	t.Helper()
	flags := []string{"-c", "-vet=off"}
	if slices.Contains(args, "-test.fuzz=.") {
		flags = append(flags, "-fuzz=.") // instruments the code for coverage
	}
	program := o.build(t, "test", flags...)
	cmd := exec.CommandContext(t.Context(), program, append(args, "-test.v")...)
	cmd.Dir = filepath.Dir(program)
	text, err := cmd.CombinedOutput()
	return string(text), err == nil
}

// paste requires that a printed test fails with the bug, and passes without it.
func paste(t *testing.T, bug overlay, test, property string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pasted_test.go")
	must(t, os.WriteFile(file, []byte(test), 0o600))
	pasted, err := filepath.Abs("pasted_test.go")
	must(t, err)
	run, o := "-test.run=Test"+property, overlay{map[string]string{pasted: file}}
	if out, passed := goTest(t, o, run); !passed || !strings.Contains(out, "--- PASS") {
		t.Fatalf("the printed test does not pass after the fix:\n%s\n%s", test, out)
	}
	maps.Copy(o.Replace, bug.Replace)
	if out, passed := goTest(t, o, run); passed || !strings.Contains(out, property+" at") {
		t.Fatalf("the printed test does not fail with the bug:\n%s\n%s", test, out)
	}
}
