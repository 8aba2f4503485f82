package explore_test

import (
	"slices"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/threephase"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"

	"github.com/stretchr/testify/require"
)

// A census has no verdict, and the reductions change which states it tells apart. So each count
// must be zero with them exactly if it is zero without.
func TestReductionsKeepCensusOfGeneratedBugs(t *testing.T) {
	list := []sample{
		{
			protocol: threephase.Protocol{Rules: threephase.Timeouts},
			size:     explore.Size{RMs: 2, Takeovers: 2},
		},
		// The acceptor that dies violates Durability, which must not make its survivors look blocked.
		{
			protocol: handlers{deviation: deviation{omitsVote, 3, 1, 1}, hasAcceptors: true},
			size:     explore.Size{RMs: 1, Acceptors: 3, Leaders: 1},
		},
	}
	for _, seed := range seeds()[:len(seeds())/16] {
		list = append(list, newSample(seed))
	}
	var seen []counted
	for _, s := range list {
		s.size.Crashes, s.size.Deaths, s.size.MayDie, s.nonBlocking = 0, 0, 0, false
		for _, timing := range []harness.Timing{harness.Asynchronous, harness.Synchronous} {
			if want := s.census(t, timing, true); want != nil {
				require.Equal(t, want, s.census(t, timing, false), "%v, %v", s, timing)
				seen = append(seen, want...)
			}
		}
	}
	require.Contains(t, seen, counted{states: true})
	require.Contains(t, seen, counted{states: true, blocked: true})
	require.True(t, slices.ContainsFunc(seen, func(c counted) bool { return c.cutOff }))
	require.True(t, slices.ContainsFunc(seen, func(c counted) bool { return c.split }))
}

// counted says which numbers of an explore.Count are not zero.
type counted struct{ states, blocked, cutOff, split bool }

// census returns what it counts before a failure, after the death of the last role that is no
// leader, and after a partition of the first. It returns nil if the model has no census.
func (s sample) census(t *testing.T, timing harness.Timing, unreduced bool) (rows []counted) {
	t.Helper()
	c := s.config(t, unreduced)
	c.Timing, c.LoseMajority = timing, true
	roles := slices.DeleteFunc(c.Layout.AppendRoles(nil), func(r core.Role) bool {
		return r.Kind == core.Leader || r.Kind == core.Resource
	})
	failures := []explore.Failure{{Dies: roles[len(roles)-1]}, {Cut: roles[:1]}}
	taken, err := explore.TakeCensus(c, failures, sampleLimit())
	if err != nil || !taken.Complete { // too large, not supported, or a machine fails
		return nil
	}
	for _, n := range []explore.Count{taken.Healthy, taken.Rows[0].Count, taken.Rows[1].Count} {
		rows = append(rows, counted{n.States > 0, n.Blocked[0] > 0, n.Blocked[1] > 0, n.Split > 0})
	}
	return rows
}
