package fuzz

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/core/threephase"
	"paxoscommit/fuzz/internal/require"
)

// If a fault injector stopped working, campaigns would find fewer bugs and no other test would
// notice. Each fault must have its effect within 2,000 runs.
func TestEachFaultReachesItsMilestone(t *testing.T) {
	asynchronous := Options{
		Protocol: Protocols()[0], Faults: AllFaults | LostWrites | Rewinds,
	}.reached(t)
	synchronous := Options{
		Protocol: threephase.Protocol{}, Faults: AllFaults &^ Partitions, Synchronous: true,
	}.reached(t)
	seen := 0
	for m := checker.SawCommit; int(m) < checker.NumMilestones; m++ {
		switch m {
		case checker.SawReplaced: // see TestPropertiesHoldUnderServerReplacement
		case checker.SawInterrupted:
			require.True(t, synchronous[m] > 0, "no run reached %v", m)
			require.Equal(t, uint64(0), asynchronous[m], "%v", m)
		case checker.SawLoss, checker.SawWrongTimer:
			require.Equal(t, uint64(0), synchronous[m], "%v", m)
			fallthrough
		default:
			require.True(t, asynchronous[m] > 0, "no run reached %v", m)
		}
		t.Logf("%-14v %5d %5d", m, asynchronous[m], synchronous[m])
		seen++
	}
	require.True(t, seen > 20, "only %d milestones", seen)
}

// reached returns, for each milestone, how many of 2,000 runs reach it.
func (o Options) reached(t *testing.T) [checker.NumMilestones]uint64 {
	t.Helper()
	o.Seed = 1
	c := &Campaign{Options: o, Runs: 2000, Workers: 1, KeepGoing: true}
	r, err := c.Run(t.Context())
	require.NoError(t, err)
	return r.Reached
}
