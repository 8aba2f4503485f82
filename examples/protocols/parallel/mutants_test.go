package parallel_test

import (
	"encoding/json"
	"flag"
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

var all = flag.Bool("all", false, "test every mutant, also with go test -fuzz and explore")

var (
	printedTest = regexp.MustCompile(`(?ms)^ *package parallel_test$.*?^ *}$`)
	checkFound  = regexp.MustCompile(`(?s)(\w+) at step .*?(run \d+)`)
	fuzzFound   = regexp.MustCompile(`(?m)^ *\S+\.go:\d+: \w+ at step `)
	fuzzInputs  = regexp.MustCompile(`execs: (\d+)`)
	stateFound  = regexp.MustCompile(`violated after (\d+ states)`)
)

// TestMutants follows a user's workflow for each mutant: run Check, paste the generated test, see
// it fail, fix the bug, see it pass. Without -all it runs only the two mutants whose fixes disable
// an action of the counterexample.
func TestMutants(t *testing.T) {
	files, err := filepath.Glob("mutants/*.diff")
	if err != nil || len(files) == 0 {
		t.Fatal("no mutants", err)
	}
	for _, file := range files {
		id := strings.TrimSuffix(filepath.Base(file), ".diff")
		t.Run(id, func(t *testing.T) {
			title, bug := apply(t, id, file)
			if !*all && id != "PC02" && id != "PC05" {
				return // the diff still applies
			}
			t.Parallel()
			out, passed := goTest(t, bug, "-test.run=^TestParallelCommits$")
			found := checkFound.FindStringSubmatch(out)
			if passed || found == nil {
				t.Fatalf("Check misses the bug:\n%s", out)
			}
			paste(t, bug, printedTest.FindString(out), found[1])
			result := found[1] + " in " + found[2]
			if *all {
				result += " | " + nativeFuzz(t, bug) + " | " + modelCheck(t, bug)
			}
			t.Logf("| %s | %s | %s |", id, title, result)
		})
	}
}

// overlay maps source files to the files that replace them.
type overlay struct{ Replace map[string]string }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// apply returns the title of a mutant, and the overlay that puts it into this package.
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

// goTest builds the tests of this package with an overlay, and runs them in an empty directory.
func goTest(t *testing.T, o overlay, args ...string) (out string, passed bool) {
	t.Helper()
	dir := t.TempDir()
	file, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "parallel.test")
	text, err := json.Marshal(o)
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
	build := []string{"test", "-c", "-vet=off", "-ldflags=-s", "-overlay", file, "-o", program}
	if slices.Contains(args, "-test.fuzz=.") {
		build = append(build, "-fuzz=.") // instruments the code for coverage
	}
	if text, err = exec.CommandContext(t.Context(), "go", build...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	cmd := exec.CommandContext(t.Context(), program, append(args, "-test.v")...)
	cmd.Dir = dir
	text, err = cmd.CombinedOutput()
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

// nativeFuzz requires that go test -fuzz kills the mutant, and returns after how many inputs.
func nativeFuzz(t *testing.T, bug overlay) string {
	t.Helper()
	out, _ := goTest(t, bug, "-test.run=^$", "-test.fuzz=.", "-test.fuzztime=10000x",
		"-test.fuzzcachedir=cache")
	if !fuzzFound.MatchString(out) {
		t.Fatalf("go test -fuzz misses the bug:\n%s", out)
	}
	if inputs := fuzzInputs.FindAllStringSubmatch(out, -1); inputs != nil {
		return inputs[len(inputs)-1][1] + " inputs"
	}
	return "seed corpus"
}

// modelCheck requires that the model checker kills the mutant, and returns after how many states.
func modelCheck(t *testing.T, bug overlay) string {
	t.Helper()
	out, _ := goTest(t, bug, "-test.run=TestEveryState", "-all")
	found := stateFound.FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("the model checker misses the bug:\n%s", out)
	}
	return found[1]
}
