package harness

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/twophase"
)

// If a database panic exited the program, the failing run would be unknown.
func TestDatabasePanicViolatesContract(t *testing.T) {
	l, err := core.NewLayout(core.Sizes{RMs: 1, TMs: 1})
	require.NoError(t, err)
	c := &Config{
		Protocol: twophase.Protocol{}, Layout: *l, Timing: Asynchronous, Accounts: 1,
		Txns: []checker.Txn{{
			ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: 1, Work: bank.Work{Read: bank.SetOf(1)},
		}},
	}
	w := NewWorld(c)
	w.databases.banks = nil // makes the database panic
	require.NoError(t, w.Apply(Action{Type: Begin, Role: core.Role{Kind: core.Client, ID: 1}}))
	for range 2 {
		require.NoError(t, w.Apply(Action{Type: Deliver, Msg: w.InFlight()[0]}))
	}
	require.Equal(t, "Contract at step 2: the database panicked on rm1->res1 prepare tx=c1.1: "+
		"panic: runtime error: index out of range [0] with length 0", w.Violation().String())
}
