package variants

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"

	"github.com/stretchr/testify/require"
)

// requireDefaultRunsFind requires that the runs of a default Check find a bug, and that the correct
// protocol passes the same schedule.
func requireDefaultRunsFind(t *testing.T, buggy, correct core.Protocol) {
	t.Helper()
	o := fuzz.Options{Protocol: buggy, Faults: faults, Seed: 1}
	r, err := (&fuzz.Campaign{Options: o, Runs: 20_000, Workers: 1}).Run(t.Context())
	require.NoError(t, err)
	require.NotNil(t, r.Failure, "%d runs miss the bug", r.Runs)
	t.Logf("run %d: %v", r.Runs, &r.Failure.Violation)
	require.Nil(t, harness.Replay(parse(t, r.Failure.Schedule.String(), correct)).Violation)
}

// Without clients that have their own accounts, the default runs miss asksAboutLast.
func TestFaultyRecoveryOfSeveralTransactionsIsFound(t *testing.T) {
	for name, p := range map[string]inDoubt{
		"asks about the last":  {asksAboutLast: true},
		"shares an outcome":    {sharesOutcome: true},
		"truncates its log":    {truncatesLog: true},
		"omits a restored one": {omitsRestored: true},
	} {
		t.Run(name, func(t *testing.T) { requireDefaultRunsFind(t, p, inDoubt{}) })
	}
}

// The first two bugs need a crash of a shard with two transactions, and so the strategy crowd.
func TestBugsOfVolatileTransactionsAreFound(t *testing.T) {
	for name, p := range map[string]volatile{
		"skips expectations":  {skipsExpectations: true},
		"acks others early":   {acksOthersEarly: true},
		"acks a commit early": {acksEarly: core.Committed},
		"acks an abort early": {acksEarly: core.Aborted},
		"acks a repeat early": {acksRepeatEarly: true},
		"answers early":       {answersEarly: true},
		"asserts no repeat":   {assertsNoRepeat: true},
		"executes again":      {executesAgain: true},
	} {
		t.Run(name, func(t *testing.T) { requireDefaultRunsFind(t, p, volatile{}) })
	}
}

func TestCorrectRecoveryOfSeveralTransactionsIsNotAccused(t *testing.T) {
	for name, p := range map[string]core.Protocol{"in doubt": inDoubt{}, "volatile": volatile{}} {
		t.Run(name, func(t *testing.T) { fuzz.Check(t, p, fuzz.Options{Faults: faults, Seed: 1}) })
	}
}

func TestVerdictSaysIfConcurrentClientsWereNotTested(t *testing.T) {
	const limit = "; concurrent clients were not tested, because Clients is 1"
	require.Contains(t, check(TwoPhase{}, fuzz.Options{Clients: 1}, 20).Text, limit)
	for _, clients := range []int{0, 2} {
		r := check(TwoPhase{}, fuzz.Options{Clients: clients}, 20)
		require.Contains(t, r.Text, "all properties hold")
		require.NotContains(t, r.Text, limit)
	}
}
