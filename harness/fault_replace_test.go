package harness_test

import (
	"fmt"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"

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

// catchUpChecked adds an invariant: the outcomes that each acceptor would learn by catch-up, if it
// were replaced now, agree with all known outcomes.
type catchUpChecked struct {
	paxoscommit.Protocol
	layout *core.Layout
	told   *int
}

func (h catchUpChecked) Invariant(machines []core.Machine) error {
	known := map[string]core.Role{} // by outcome: a role that knows it
	for _, m := range machines {
		if m == nil {
			return nil // catch-up would wait for its restart
		}
		for _, f := range m.(core.Describer).Describe() {
			if f.Name == "outcome" && f.Value != "" {
				known[f.Value] = f.Role
			}
		}
	}
	for id := range h.layout.Acceptors {
		acc := core.Role{Kind: core.Acceptor, ID: uint8(id + 1)}
		var others []core.Machine
		for i, m := range machines {
			if h.layout.NodeOf(acc) != core.NodeID(i+1) {
				others = append(others, m)
			}
		}
		for _, m := range h.Inherit(h.layout, acc, others) {
			*h.told++
			v := core.Committed
			if m.Type == core.MsgAbort {
				v = core.Aborted
			}
			if known[v.String()] = acc; len(known) > 1 {
				return fmt.Errorf("%v would hear %v, and these know an outcome: %v", acc, m, known)
			}
		}
	}
	return nil
}

// The test covers every state in which a transaction is finished, and the replacement of every
// server.
func TestCatchUpOutcomeIsConsistentInEveryState(t *testing.T) {
	for _, z := range []explore.Size{
		{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1},
		{RMs: 1, Acceptors: 3, Leaders: 1, Refusals: 1, Rewinds: 1},
	} {
		if z.Takeovers > 0 && testing.Short() {
			continue // it has a million states
		}
		told := 0
		c, err := explore.NewConfig(paxoscommit.Protocol{Keep: 1}, z)
		require.NoError(t, err)
		c.Protocol = catchUpChecked{paxoscommit.Protocol{Keep: 1}, &c.Layout, &told}
		r, err := explore.Explore(c, mc.Options{Workers: 1, MaxBytes: 1 << 30})
		require.NoError(t, err)
		require.Equal(t, mc.Holds, r.Verdict, "%v", r.Violation)
		require.True(t, r.Complete)
		require.Positive(t, told)
		t.Log(z, r.Distinct, "states,", told, "outcomes transferred")
	}
}
