package harness

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

// The network and the timers cache values that follow from their lists. After every action, and in
// a copy, they must equal the recomputed ones.
func TestCachesMatchMessagesAndTimers(t *testing.T) {
	c := transferConfig(t)
	require.NoError(t, c.Layout.Apart(core.Sizes{RMs: 1, Acceptors: 3, Leaders: 2}))
	c.Budget = Budget{Drop: 2, Duplicate: 6, Refuse: 1, Fire: 9, Crash: 2, Die: 1, Cut: 1, Switch: 3}
	rng := rand.New(rand.NewPCG(1, 1))
	var w, copied World
	duplicates := 0
	for range 100 {
		w.Reset(c)
		for range 400 {
			kind := ActionType(1 + rng.IntN(NumActionTypes-1))
			if i := w.Find(kind, rng.Uint32()); kind != Settle && i >= 0 {
				require.True(t, w.Do(kind, i))
				copied.CopyFrom(&w)
				duplicates += checkCaches(t, &w) + checkCaches(t, &copied)
			}
		}
	}
	require.Positive(t, duplicates)
}

// checkCaches returns the number of messages that duplicate an earlier one.
func checkCaches(t *testing.T, w *World) (duplicates int) {
	t.Helper()
	var want network
	for i := range w.net.msgs {
		m := &w.net.msgs[i]
		want.inBucket[bucket(sumContent(m))]++
		require.Equal(t, w.cfg.Layout.NodeOf(m.To), w.net.tags[i].to)
		require.Equal(t, w.net.find(sumContent(m), m), w.net.first(i))
		if w.net.first(i) != i {
			duplicates++
		}
	}
	require.Equal(t, want.inBucket, w.net.inBucket)
	require.Len(t, w.timers.sums, len(w.timers.list))
	for i := range w.timers.list {
		require.Equal(t, sumNamed(&w.timers.list[i]), w.timers.sums[i])
	}
	return duplicates
}

func TestCopyHasOnlyThePostponedTimersOfItsSource(t *testing.T) {
	c := transferConfig(t)
	require.NoError(t, c.Layout.Apart(core.Sizes{RMs: 1, Acceptors: 3, Leaders: 2}))
	w, copied := NewWorld(c), NewWorld(c)
	w.timers.postpone(1)
	copied.timers.postpone(2)
	copied.CopyFrom(w)
	require.Equal(t, []uint64{1}, copied.timers.postponed)
}
