package main

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

// run fails if an answer is missing, or differs from what a database did.
func TestClientLearnsEveryOutcomeDespiteLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		rng := rand.New(rand.NewPCG(1, 1))
		r, err := run(200, func(*core.Message) bool {
			mu.Lock()
			defer mu.Unlock()
			return rng.IntN(10) == 0
		})
		require.NoError(t, err)
		require.Greater(t, r.committed, 100)
		require.GreaterOrEqual(t, r.aborted, 200/7)
	})
}

func TestLeaderRecoversTheOutcomeOfAForgottenTransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, err := run(20, func(m *core.Message) bool { // every regular reply
			return m.From.Kind == core.RM && m.To.Kind == core.Client && m.Type != core.MsgForgotten
		})
		require.NoError(t, err)
		require.GreaterOrEqual(t, r.recovered, 10)
		require.GreaterOrEqual(t, r.committed, 10)
		require.Positive(t, r.aborted)
	})
}
