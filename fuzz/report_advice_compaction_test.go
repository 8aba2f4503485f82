package fuzz

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
	"paxoscommit/internal/finding"
	"paxoscommit/internal/observed/observedtest"
)

// The acceptor logs one record for each transaction, so compaction drops none of them.
func TestRecordOfAnotherTransactionSupersedesNothing(t *testing.T) {
	o := Options{Protocol: observedtest.Store{OwnCommitRule: true}, Faults: NoFaults}
	for run := range uint64(20) {
		s, err := o.Schedule(run)
		require.NoError(t, err)
		node := s.Config.Layout.NodeOf(core.Role{Kind: core.Acceptor, ID: 1})
		d := diagnosis{Schedule: s, violation: &checker.Violation{
			Finding: finding.Finding{Kind: finding.LossyCompaction, Node: node},
		}}
		require.Equal(t, "", d.logWholeState())
	}
}
