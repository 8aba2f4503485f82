package checker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

func TestAssumptionWaivesExactlyOneRule(t *testing.T) {
	tx := core.TxID{Origin: 1, Seq: 1}
	rm, tm := core.Role{Kind: core.RM, ID: 1}, core.Role{Kind: core.TM, ID: 1}
	l, err := core.NewLayout(core.Sizes{RMs: 1, Acceptors: 1, TMs: 1})
	require.NoError(t, err)
	vote := func(m *Monitor) {
		m.facts[0].held = core.SetOf(1)
		m.Durable(&core.Record{Type: core.RecordVote, Role: rm, Tx: tx, Val: core.Prepared})
	}
	learn := func(v core.Value) func(*Monitor) {
		return func(m *Monitor) { m.Learned(&core.Decision{Role: tm, Tx: tx, Val: v}) }
	}
	announceAndCrash := func(m *Monitor) {
		m.Sent(&core.Message{Type: core.MsgCommit, From: tm, To: rm, Tx: tx})
		m.Crashed(l.NodeOf(tm), false)
	}
	commit, abort := learn(core.Committed), learn(core.Aborted)
	type events []func(*Monitor)
	for name, c := range map[string]struct {
		events events
		want   [3]Property // by default, with OwnCommitRule, with StatelessCoordinator
	}{
		"commit without acceptors": {events{vote, commit}, [3]Property{Validity, 0, Validity}},
		"abort without acceptors":  {events{abort}, [3]Property{Validity, 0, Validity}},
		"commit without a vote":    {events{commit}, [3]Property{Validity, Validity, Validity}},
		"unlogged commit":          {events{announceAndCrash}, [3]Property{Durability, Durability, 0}},
		"two outcomes": {
			events{vote, commit, abort}, [3]Property{Validity, Consistency, Validity},
		},
		"needless abort": {
			events{vote, abort, (*Monitor).NothingFailed}, [3]Property{Validity, Validity, Validity},
		},
	} {
		for i, a := range []core.Assumptions{{}, {OwnCommitRule: true}, {StatelessCoordinator: true}} {
			m := &Monitor{Assumptions: a}
			m.Reset(l, []Txn{{ID: tx, RM: 1, Members: core.SetOf(1)}}, 1, 100)
			for _, event := range c.events {
				event(m)
			}
			got := NoProperty
			if v := m.Violation(); v != nil {
				got = v.Property
			}
			require.Equal(t, c.want[i], got, "%s, %+v", name, a)
		}
	}
}
