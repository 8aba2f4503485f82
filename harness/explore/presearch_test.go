package explore

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"

	"github.com/stretchr/testify/require"
)

// The mutant acceptor recreates forgotten transactions. Its parts would need more than four times
// this memory limit.
func TestPresearchFindsBugBeforePreparationFinishes(t *testing.T) {
	if testing.Short() {
		t.Skip("a large model")
	}
	size := Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 2, Crashes: 1}
	c := newConfig(t, &mutant{correct, writesForgotten}, size)
	r, err := Explore(c, mc.Options{MaxBytes: 1 << 27})
	require.NoError(t, err)
	require.Equal(t, mc.Violated, r.Verdict)
	require.Equal(t, checker.Durability, r.Violation.Property)
}

// Only the last presearch may conclude that a model holds. Earlier ones defer to the reduced
// search.
func TestOnlyLastPresearchMayConcludeHolds(t *testing.T) {
	c := newConfig(t, correct, Size{RMs: 1, Acceptors: 1, Leaders: 1})
	g := &presearcher{cfg: c}
	for i := range presearches {
		last := i == len(presearches)-1
		require.Equal(t, last, g.progress(mc.Progress{Bytes: presearches[i].bytes}))
		require.Equal(t, last, g.report != nil)
	}
	require.Equal(t, mc.Holds, g.report.Verdict)
}
