package explore

import (
	"maps"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core/twophase"

	"github.com/stretchr/testify/require"
)

// Merging bisimilar parts reduces the states, but preserves the reachable combinations of facts and
// the verdicts.
func TestBisimulationPreservesVerdict(t *testing.T) {
	for _, w := range worlds(append(reductionCases(),
		world{"switch", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Switches: 1}},
		world{"registrar", correct, Size{
			RMs: 1, Acceptors: 1, Leaders: 1, Registrars: 1, Timeouts: 1,
		}},
		world{"two-phase commit", twophase.Protocol{}, Size{RMs: 2, Takeovers: 1, Refusals: 1}},
	), []world{
		{"crashes", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 2}},
		{"switches", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Switches: 2}},
	}) {
		t.Run(w.name, func(t *testing.T) {
			skipShortIf(t, w.size.Switches > 0 || w.size.Crashes > 0 && w.name != "crash")
			c := newConfig(t, w.protocol, w.size)
			got, merged := facts(t, c)
			c.noBisimulation = true
			want, apart := facts(t, c)
			t.Logf("%d states of %d", merged.Distinct, apart.Distinct)
			require.LessOrEqual(t, merged.Distinct, apart.Distinct)
			require.True(t, maps.Equal(want, got))
			for i := range apart.Results {
				require.Equal(t, apart.Results[i].Verdict, merged.Results[i].Verdict)
			}
		})
	}
}

// facts returns the reachable combinations of the parts' facts and the remaining budgets.
func facts(t *testing.T, c *Config) (map[string]bool, mc.Report[state, step]) {
	t.Helper()
	m := newBounded(t, c)
	m.partialOrder, m.symmetries = false, nil
	seen := map[string]bool{}
	m.visit = func(s state) {
		key := append([]byte{}, s.left[:]...)
		for _, id := range s.parts[:m.n] {
			key = append(m.part(id).data.Monitor().AppendFacts(key), '|')
		}
		seen[string(key)] = true
	}
	r, err := mc.Explore(m, m.properties(), bounded(mc.Options{Workers: 1, Continue: true}))
	require.NoError(t, err)
	require.NoError(t, m.Err())
	return seen, r
}
