package explore

import (
	"maps"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// seen holds what an exploration found, by content.
type seen struct {
	evidence map[string]bool // of all parts together
	ends     map[string]bool // terminal states
	verdict  mc.Verdict
	states   uint64
}

func see(t *testing.T, m *model) *seen {
	t.Helper()
	x := &seen{evidence: map[string]bool{}, ends: map[string]bool{}}
	m.visit = func(s state) {
		var key []byte
		for _, id := range s.parts[:m.n] {
			key = append(m.part(id).data.Monitor().AppendEvidence(key), '|')
		}
		x.evidence[string(key)] = true
		if len(m.Actions(s, nil)) == 0 {
			x.ends[m.naiveKey(s)] = true
		}
	}
	r, err := mc.Explore(m, m.properties(), bounded(mc.Options{Workers: 1, Continue: true}))
	require.NoError(t, err)
	require.NoError(t, m.Err())
	x.verdict, x.states = r.Verdict, r.Distinct
	return x
}

// Partial-order reduction visits fewer states, but preserves the combinations of evidence, the
// terminal states and the verdicts.
func TestPartialOrderReductionPreservesVerdict(t *testing.T) {
	for _, w := range worlds(append(reductionCases(),
		world{"no takeover", correct, Size{RMs: 2, Acceptors: 3, Leaders: 1}},
		world{"two ballots", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 2}},
		world{
			"aborts without a ballot", &mutant{Protocol: correct, mutate: abortsWithoutBallot},
			Size{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1},
		},
	), []world{
		{
			"takeover and crash", correct,
			Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Crashes: 1},
		},
		{"two crashes", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 2}},
		{"two timeouts", correct, Size{RMs: 1, Acceptors: 1, Leaders: 2, Timeouts: 2, Deaths: 1}},
		{
			"keeps its promise in memory", &mutant{Protocol: correct, mutate: keepsPromiseInMemory},
			Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Crashes: 1},
		},
	}) {
		t.Run(w.name, func(t *testing.T) {
			c := newConfig(t, w.protocol, w.size)
			m := newBounded(t, c)
			require.True(t, m.partialOrder)
			m.symmetries = nil // terminal states are compared individually
			got := see(t, m)
			m.partialOrder = false
			want := see(t, m)
			t.Logf("%d states of %d, %d ends", got.states, want.states, len(want.ends))
			require.Equal(t, want.verdict, got.verdict)
			require.Less(t, got.states, want.states)
			if w.protocol == core.Protocol(correct) {
				require.True(t, maps.Equal(want.evidence, got.evidence))
				require.True(t, maps.Equal(want.ends, got.ends))
				require.NotEmpty(t, got.ends)
			}
		})
	}
}

// The last transaction to begin enables a replacement, which does not commute with the node's other
// actions.
func TestNodeIsNotPersistentBeforeItCanBeReplaced(t *testing.T) {
	z := Size{RMs: 1, Acceptors: 1, Leaders: 1, Clients: 2, Replacements: 1}
	m := newBounded(t, newConfig(t, retaining, z))
	s := m.init
	s.sent = m.inbox[2] // the acceptor can receive nothing new
	require.False(t, m.persistent.isPersistent(&s, 1<<replacement, 2))
	s.left[replacement] = 0
	require.True(t, m.persistent.isPersistent(&s, 0, 2))
}
