package parallel_test

import (
	"flag"
	"regexp"
	"testing"

	"example.com/protocols/internal/mutanttest"
)

var all = flag.Bool("all", false, "test every mutant, also with go test -fuzz and explore")

var (
	fuzzFound  = regexp.MustCompile(`(?m)^ *\S+\.go:\d+: \w+ at step `)
	fuzzInputs = regexp.MustCompile(`execs: (\d+)`)
	stateFound = regexp.MustCompile(`violated after (\d+ states)`)
)

// TestMutants follows a user's workflow for each mutant: run Check, paste the generated test, see
// it fail, fix the bug, see it pass. Without -all it runs only the two mutants whose fixes disable
// an action of the counterexample.
func TestMutants(t *testing.T) {
	mutanttest.Each(t, "mutants", func(t *testing.T, m *mutanttest.Mutant) {
		if !*all && m.ID != "PC02" && m.ID != "PC05" {
			return // the diff still applies
		}
		t.Parallel()
		result := m.Kill(t, "-test.run=^TestParallelCommits$")
		if *all {
			result += " | " + nativeFuzz(t, m) + " | " + modelCheck(t, m)
		}
		t.Logf("| %s | %s | %s |", m.ID, m.Title, result)
	})
}

// nativeFuzz requires that go test -fuzz kills the mutant, and returns after how many inputs.
func nativeFuzz(t *testing.T, m *mutanttest.Mutant) string {
	t.Helper()
	out, _ := m.GoTest(t, "-test.run=^$", "-test.fuzz=.", "-test.fuzztime=10000x",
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
func modelCheck(t *testing.T, m *mutanttest.Mutant) string {
	t.Helper()
	out, _ := m.GoTest(t, "-test.run=TestEveryState", "-all")
	found := stateFound.FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("the model checker misses the bug:\n%s", out)
	}
	return found[1]
}
