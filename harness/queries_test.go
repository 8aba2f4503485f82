package harness_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
)

// skipsLookup is Paxos Commit whose leader tells a client that a finished transaction is forgotten,
// without asking the acceptors.
type skipsLookup struct{ paxoscommit.Protocol }

func (p skipsLookup) New() core.Machine {
	return skipsLookupMachine{p.Protocol.New().(*core.Process)}
}

type skipsLookupMachine struct{ *core.Process }

func (m skipsLookupMachine) Step(in *core.Input, out *core.Output) error {
	changed := *in
	if in.Msg.Type == core.MsgQuery && in.Msg.From.Kind == core.Client {
		changed.Msg.Val = core.NoValue
	}
	return m.Process.Step(&changed, out)
}

func (m skipsLookupMachine) CopyFrom(src core.Machine) {
	m.Process.CopyFrom(src.(skipsLookupMachine).Process)
}

// Nothing is evicted, so "forgotten" does not answer a query with the right participants.
func TestQueryMustGetRetainedOutcome(t *testing.T) {
	settle := func(p core.Protocol) *checker.Violation {
		layout, err := core.NewLayout(core.Sizes{RMs: 1, Acceptors: 1, Leaders: 1})
		require.NoError(t, err)
		members := core.SetOf(1)
		c := &harness.Config{
			Protocol: p, Layout: *layout, Timing: harness.Asynchronous, Accounts: 1,
			Queries: []core.Set{members},
			Txns: []checker.Txn{{
				ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: members,
				Work: bank.Work{Read: bank.FullSet(1)},
			}},
		}
		require.NoError(t, c.Validate())
		w := harness.NewWorld(c)
		begin, _ := w.Choose(harness.Begin, 0)
		require.NoError(t, w.Apply(begin))
		w.Settle(nil)
		return w.Violation()
	}
	retaining := paxoscommit.Protocol{Keep: 2}
	require.Nil(t, settle(retaining))
	v := settle(skipsLookup{retaining})
	require.NotNil(t, v)
	require.Contains(t, v.Detail, "gets no answer")
}
