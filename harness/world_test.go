package harness_test

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
)

// The copy runs to its end first. If it shared memory with its source, the source would change too.
func TestWorldCopyIsEquivalentAndIndependent(t *testing.T) {
	copied := &harness.World{} // reused, so that leftovers of the last run would show
	for i := range uint64(200) {
		c := randomConfig(t, paxoscommit.Protocol{}, rand.New(rand.NewPCG(5, i)))
		c.Budget[harness.CrashLose], c.Budget[harness.Switch] = 2, 3
		w, steps := harness.NewWorld(&c), rand.New(rand.NewPCG(6, i))
		for range steps.IntN(150) {
			kind := harness.ActionType(steps.IntN(harness.NumActionTypes))
			if a, ok := w.Choose(kind, steps.Uint32()); ok && kind != harness.Settle {
				require.NoError(t, w.Apply(a))
			}
		}
		copied.CopyFrom(w)
		require.Len(t, copied.New(), len(w.New()))
		randomRun(copied, rand.New(rand.NewPCG(7, i)), func(harness.Action) {})
		require.NotEqual(t, w.Hash(), copied.Hash())
		randomRun(w, rand.New(rand.NewPCG(7, i)), func(harness.Action) {})
		require.Equal(t, w.Hash(), copied.Hash())
		require.Equal(t, w.Steps(), copied.Steps())
		require.Equal(t, w.Monitor().AppendKey(nil), copied.Monitor().AppendKey(nil))
		require.Equal(t, w.Monitor().Reached(), copied.Monitor().Reached())
		require.Equal(t, w.Violation(), copied.Violation())
	}
}

// With three acceptors, a single lost write is enough to violate Agreement.
func TestOneLostWriteViolatesAgreement(t *testing.T) {
	name := "testdata/lost-write.schedule"
	file, err := os.Open(name)
	require.NoError(t, err)
	defer file.Close()
	s, err := harness.ParseSchedule(name, file, protocols())
	require.NoError(t, err)
	r := harness.Replay(s)
	require.Equal(t, checker.Agreement, r.Violation.Property)
	require.Empty(t, r.Skipped)
	for i := range s.Actions {
		s.Actions[i].Optional = true
		if a := &s.Actions[i].Action; a.Type == harness.CrashLose {
			a.Type = harness.Crash
		}
	}
	s.Actions = append(s.Actions, harness.Line{Action: harness.Action{Type: harness.Settle}})
	r = harness.Replay(s)
	require.Nil(t, r.Violation)
	require.True(t, r.Reached.Has(checker.SawCommit))
}
