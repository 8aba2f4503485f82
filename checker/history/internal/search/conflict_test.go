package search

import (
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/mc"
)

// Without the first of two equal increments, the read observes the second.
func TestRequiredOperationDoesNotWaitForAnOptionalTwin(t *testing.T) {
	increment := func(call, end int64) [4]int64 { return [4]int64{int64(Add), 1, call, end} }
	h := register(increment(1, 5), increment(1, 6), read(1, 2, 3), read(1, 7, 8))
	s := shrinker{History: h, left: minSteps}
	require.False(t, s.isConflict(map[int]bool{1: true, 2: true, 3: true}))
	require.True(t, s.isConflict(map[int]bool{0: true, 1: true, 3: true}))
}

// The early stop must cost no explanation: a proof finishes if it gets the steps that it needs.
func TestProofWithJustEnoughStepsIsNotStopped(t *testing.T) {
	register := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, input, output any) (bool, any) {
			if input == nil {
				return output == state, state
			}
			return true, input
		},
	}
	rng, stoppedEarly := rand.New(rand.NewPCG(1, 1)), 0
	for range 200 {
		const n = 60
		values, longest, readShare := 1+rng.IntN(n), 1+rng.Int64N(6), rng.IntN(100)
		var ops []porcupine.Operation
		for at := range int64(n) {
			op := porcupine.Operation{Input: rng.IntN(values), Call: at, Return: at + rng.Int64N(longest)}
			if rng.IntN(100) < readShare {
				op.Input, op.Output = nil, op.Input
			}
			ops = append(ops, op)
		}
		ops = append(ops, porcupine.Operation{Call: 2 * n, Output: -1, Return: 2 * n})
		h, err := FromPorcupine(register, ops)
		require.NoError(t, err)
		prove := func(steps int, mayStop bool) (mc.Verdict, int) {
			s := shrinker{History: h.withSharedPrograms(), left: ExplainSteps}
			d := s.newProof(map[int]bool{n: true}, steps)
			if mayStop {
				d.triesAhead = d.countTriesAhead()
			}
			return d.Search().Verdict, d.meter.spent()
		}
		verdict, needed := prove(ExplainSteps, false)
		require.Equal(t, mc.Violated, verdict)
		verdict, _ = prove(needed, true)
		require.Equal(t, mc.Violated, verdict)
		if _, spent := prove(needed/8, true); spent < needed/16 {
			stoppedEarly++
		}
	}
	require.Positive(t, stoppedEarly)
}
