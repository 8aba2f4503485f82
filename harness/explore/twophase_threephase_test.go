package explore

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"

	"github.com/stretchr/testify/require"
)

// TestCountsOfOneCoordinator pins the state counts of two-phase and three-phase commit.
func TestCountsOfOneCoordinator(t *testing.T) {
	for _, w := range []struct {
		protocol            core.Protocol
		size                Size
		distinct, generated uint64
		depth               int
	}{
		{twophase.Protocol{}, Size{RMs: 1}, 22, 24, 15},
		{twophase.Protocol{}, Size{RMs: 2}, 55, 71, 26},
		{twophase.Protocol{}, Size{RMs: 2, Timeouts: 1}, 326, 509, 29},
		{twophase.Protocol{}, Size{RMs: 1, Takeovers: 1, Crashes: 1}, 219, 311, 22},
		{twophase.Protocol{}, Size{RMs: 2, Takeovers: 1, Refusals: 1}, 374, 467, 26},
		{threephase.Protocol{}, Size{RMs: 2}, 74, 93, 30},
		{threephase.Protocol{}, Size{RMs: 1, Timeouts: 1}, 79, 107, 21},
		{threephase.Protocol{Rules: threephase.Course}, Size{RMs: 2, Takeovers: 1}, 399, 598, 30},
	} {
		t.Run(w.protocol.Name()+" "+w.size.String(), func(t *testing.T) {
			skipShortIf(t, w.size.Crashes > 0)
			c := newConfig(t, w.protocol, w.size)
			requireCounts(t, c, w.distinct, w.generated, w.depth)
		})
	}
}

// After a permanent crash of the coordinator, an in-doubt participant cannot decide.
func TestTwoPhaseCommitBlocks(t *testing.T) {
	c := newConfig(t, twophase.Protocol{}, Size{RMs: 2, Deaths: 1})
	c.NonBlocking = true
	r := visit(t, c)
	require.Equal(t, mc.Violated, r.Verdict)
	require.Contains(t, r.Schedule.String(), "die n3\n")
}

// One false timeout is enough.
func TestThreePhaseCommitViolatesAtomicityOnFalseTimeout(t *testing.T) {
	for _, p := range []threephase.Protocol{{}, {Rules: threephase.Timeouts}} {
		c := newConfig(t, p, Size{RMs: 1, Takeovers: 2})
		r := visit(t, c)
		require.Equal(t, mc.Violated, r.Verdict)
		require.Equal(t, checker.Consistency, r.Violation.Property)
	}
}
