package fuzz

import (
	"testing"

	"paxoscommit/fuzz/internal/require"
	"paxoscommit/harness"
)

func TestBranchReachesItsArchivedState(t *testing.T) {
	o := &Options{Protocol: Protocols()[0], Faults: AllFaults, Seed: 1}
	r, other := newRunner(o), newRunner(o)
	for i := range uint64(blockRuns) {
		_, err := r.run(i, nil)
		require.NoError(t, err)
	}
	deepest := 0
	for state, i := range r.archive.index {
		one := archive{states: []archived{r.archive.states[i]}}
		one.states[0].visits = 0
		p, _ := one.branch(1)
		deepest = max(deepest, len(p.forks))
		var got abstraction
		require.NoError(t, other.resetTo(p.root))
		observe := func(harness.Action) {
			if other.world.Steps() == one.states[0].step {
				got.update(other.view, other.meaningOf)
			}
		}
		other.schedule(p, observe)
		observe(harness.Action{})
		require.Equal(t, state, got.state, "%+v", p)
	}
	require.True(t, deepest > 2, "no branch was built on another")
}

func TestGuidedRunIsReproducedAlone(t *testing.T) {
	o := &Options{Protocol: Protocols()[0], Faults: AllFaults, Seed: 1}
	r, alone, branched := newRunner(o), newRunner(o), 0
	for i := range uint64(2 * blockRuns) {
		_, err := r.run(i, nil)
		require.NoError(t, err)
		if i%101 > 1 {
			continue
		}
		branched += len(r.path.forks)
		_, err = alone.run(i, nil)
		require.NoError(t, err)
		require.Equal(t, r.world.Hash(), alone.world.Hash(), "run %d", i)
	}
	require.True(t, branched > 0, "no run branched")
}

func TestArchiveBranchesFromShortestPathToRareState(t *testing.T) {
	const common, rare, quota = 1, 2, 10
	var a archive
	for range quota {
		a.visit(common, quota, path{root: 1}, 5)
	}
	for _, step := range []int{30, 20, 40} {
		a.visit(rare, quota, path{root: uint64(step)}, step)
	}
	branches := 0
	for seed := range uint64(100) {
		if p, ok := a.branch(seed); ok {
			require.Equal(t, path{20, []fork{{20, seed}}}, p)
			branches++
		}
	}
	require.Equal(t, quota-3, branches)
}

func TestArchiveIsBounded(t *testing.T) {
	var a archive
	for state := range uint64(2 * maxStates) {
		a.visit(state, 1, path{}, 1)
	}
	require.Equal(t, []int{maxStates, maxStates}, []int{len(a.states), len(a.index)})
}
