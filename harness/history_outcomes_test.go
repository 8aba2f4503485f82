package harness

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// No client has had a response, and the search cannot find the transfers that have taken effect.
// The outcomes name them. If the balances contradict those, the verdict stays Unknown.
func TestOutcomesDecideHistoryWithManyUnansweredTransfers(t *testing.T) {
	c := transferConfig(t)
	c.Accounts, c.Opening, c.Txns = 2, 1<<40, nil
	for i := range 30 {
		c.Txns = append(c.Txns, checker.Txn{
			ID: core.TxID{Origin: uint16(i + 1), Seq: 1}, RM: 1, Members: 1,
			Work: bank.Work{From: 1, To: 2, Amount: 2 << i},
		})
	}
	var m checker.Monitor
	m.Reset(&c.Layout, c.Txns, c.Accounts, c.Opening)
	moved := int64(0)
	for i, txn := range c.Txns {
		m.Invoked(i)
		if i%2 == 1 {
			m.Learned(&core.Decision{
				Role: core.Role{Kind: core.RM, ID: 1}, Val: core.Committed, Tx: txn.ID, Members: 1,
			})
			moved += txn.Work.Amount
		}
	}
	for excess, want := range []checker.Verdict{checker.Holds, checker.Unknown} {
		e := &End{Config: c, Monitor: &m, Step: 1, Budget: 10_000}
		e.Balance = func(a bank.Account) (int64, bool) {
			return c.Opening + (moved+int64(excess))*(2*int64(a)-3), true
		}
		var j Judge
		verdict, err := j.JudgeEnd(e)
		require.NoError(t, err)
		require.Equal(t, want, verdict)
		require.Zero(t, j.Histories(), "the search alone must not decide it")
	}
}
