package harness

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
)

// Length counts before faults. Transactions count after both, but first for NonBlocking.
func TestMinimizeRanksLengthFaultsAndTransactions(t *testing.T) {
	type run struct {
		txns    int
		actions []Action
	}
	step, fault := Action{Type: Deliver}, Action{Type: Crash}
	manyTxns := run{2, []Action{step}}
	faulty := run{1, []Action{fault}}
	long := run{1, []Action{step, step}}
	for property, simplestFirst := range map[checker.Property][]run{
		checker.Consistency: {manyTxns, faulty, long},
		checker.NonBlocking: {faulty, long, manyTxns},
	} {
		m := minimizer{property: property}
		var previous cost
		for i, r := range simplestFirst {
			next := m.costOf(&Config{Txns: make([]checker.Txn, r.txns)}, r.actions)
			require.True(t, previous.less(&next), "%v, run %d", property, i)
			previous = next
		}
	}
}
