package explore

import (
	"testing"

	"paxoscommit/checker/mc"

	"github.com/stretchr/testify/require"
)

// The machines grow without bound, so the preparation would never finish.
func TestPresearchFindsBugBeforePreparationFinishes(t *testing.T) {
	if testing.Short() {
		t.Skip("a large model")
	}
	size := Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1}
	c := newConfig(t, hoarding{&mutant{correct, abortsWithoutBallot}}, size)
	r, err := Explore(c, mc.Options{Progress: func(p mc.Progress) bool {
		return p.Bytes > maxPreparedBytes/4
	}})
	require.NoError(t, err)
	require.Equal(t, mc.Violated, r.Verdict)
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
