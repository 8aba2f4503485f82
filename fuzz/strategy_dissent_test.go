package fuzz

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
)

func TestOnlyFirstLeaderOfDissentHearsFirstParticipant(t *testing.T) {
	r := &runner{}
	r.config.Txns = []checker.Txn{{Members: core.SetOf(1, 2)}}
	r.plan.dissent = true
	isHeld := func(rm, leader uint8) bool {
		r.turn = core.Role{Kind: core.Leader, ID: leader}
		return r.isHeldByDissent(&core.Message{From: core.Role{Kind: core.RM, ID: rm}, To: r.turn})
	}
	require.Equal(t, []bool{false, true, false}, []bool{isHeld(1, 1), isHeld(1, 2), isHeld(2, 2)})
}
