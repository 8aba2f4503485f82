package presumed_test

import (
	"strings"
	"testing"

	"example.com/protocols/internal/mutanttest"
)

// Each diff in testdata is another correct presumed commit, which must pass with no check left out.
func TestCorrectVariantsPass(t *testing.T) {
	mutanttest.Each(t, "testdata", func(t *testing.T, m *mutanttest.Mutant) {
		if testing.Short() {
			return // the diff still applies
		}
		out, passed := m.GoTest(t, "-test.run=^TestPresumedCommit$")
		if !passed || !strings.Contains(out, "small models") || strings.Contains(out, "not checked:") {
			t.Errorf("want a pass of the runs and the models:\n%s", out)
		}
	})
}
