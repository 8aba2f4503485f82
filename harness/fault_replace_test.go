package harness_test

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/harness"

	"github.com/stretchr/testify/require"
)

// The server abstains from c1.1, which began before its replacement, and the others decide. It
// participates in c2.1, which begins later.
func TestReplacedServerAbstainsFromOlderTransactions(t *testing.T) {
	const text = `paxoscommit schedule 4
protocol paxos-commit-keep3
timing asynchronous
node n1 rm1
node n2 acc1
node n3 acc2
node n4 acc3
node n5 ldr1
accounts 1 opening 100
txn c1.1 rm1 {"transfer":60,"from":"a","to":"a"}
txn c2.1 rm1 {"read":["a"]}
begin cl1
deliver cl1->rm1 request tx=c1.1
deliver rm1->res1 prepare tx=c1.1
deliver res1->rm1 vote tx=c1.1 val=prepared
replace n2
restart n2
deliver rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared
deliver rm1->acc2 phase2a tx=c1.1 bal=0 ins=1 val=prepared
sync n3
fire rm1 retry tx=c1.1
deliver rm1->acc3 phase2a tx=c1.1 bal=0 ins=1 val=prepared
sync n4
deliver rm1->ldr1 begin-commit tx=c1.1
deliver acc2->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared
deliver acc3->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared
deliver ldr1->rm1 commit tx=c1.1
deliver rm1->res1 commit tx=c1.1
begin cl2
deliver cl2->rm1 request tx=c2.1
deliver rm1->res1 prepare tx=c2.1
deliver res1->rm1 vote tx=c2.1 val=prepared
deliver rm1->acc1 phase2a tx=c2.1 bal=0 ins=1 val=prepared
sync n2
end
`
	s := parse(t, text)
	require.Equal(t, text, s.String())
	r := harness.Replay(s)
	require.Empty(t, r.Skipped)
	require.Nil(t, r.Violation)
	require.True(t, r.Reached.Has(checker.SawReplaced))
	require.True(t, r.Reached.Has(checker.SawCommit))
}
