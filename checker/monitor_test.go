package checker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// world is a monitor with two transactions: c1.1 moves 60 from account 1 (rm1) to 2 (rm2), and
// c2.1 reads both. Three acceptors, one leader; rm1 is on node 1, acc1 on node 3.
type world struct {
	checker.Monitor
	step  int
	banks [2]bank.Bank
	txns  []checker.Txn
}

func newWorld(t *testing.T) *world {
	l, err := core.NewLayout(core.Sizes{RMs: 2, Acceptors: 3, Leaders: 1})
	require.NoError(t, err)
	w := &world{txns: []checker.Txn{
		{ID: tx(1), RM: 1, Members: core.SetOf(1, 2), Work: bank.Work{From: 1, To: 2, Amount: 60}},
		{ID: tx(2), RM: 1, Members: core.SetOf(1, 2), Work: bank.Work{Read: bank.SetOf(1, 2)}},
	}}
	w.Reset(l, w.txns, 2, 100)
	for i := range w.banks {
		w.banks[i].Reset(uint8(i+1), 2, 100)
	}
	return w
}

func tx(client uint16) core.TxID { return core.TxID{Origin: client, Seq: 1} }
func rm(id uint8) core.Role      { return core.Role{Kind: core.RM, ID: id} }
func acc(id uint8) core.Role     { return core.Role{Kind: core.Acceptor, ID: id} }
func votes(prepared, aborted core.Set) core.Votes {
	return core.Votes{Prepared: prepared, Aborted: aborted}
}

func (w *world) tick() { w.step++; w.Step(w.step) }

// vote makes a database respond, and its resource manager send the vote to the first acceptor.
func (w *world) vote(client uint16, id uint8, v core.Value) {
	w.tick()
	i, b := int(client)-1, &w.banks[id-1]
	if i < len(w.txns) && v == core.Prepared && !b.IsOver(w.txns[i].ID) {
		b.Prepare(&core.Message{Tx: w.txns[i].ID, Members: w.txns[i].Members}, w.txns[i].Work)
		w.Did(i, bank.Held, core.NoValue, b)
	}
	w.Sent(&core.Message{
		Type: core.MsgPhase2a, From: rm(id), To: acc(1), Tx: tx(client), Votes: core.VoteOf(id, v),
	})
}

// outcome makes a database apply the outcome of a transaction.
func (w *world) outcome(client uint16, id uint8, v core.Value) {
	w.tick()
	did := bank.NotHeld
	if w.banks[id-1].Finish(tx(client), v) {
		did = bank.Applied
	}
	w.Did(int(client)-1, did, v, &w.banks[id-1])
}

func (w *world) accept(client uint16, id uint8, mbal, bal core.Ballot, v core.Votes) {
	w.tick()
	w.Durable(&core.Record{
		Type: core.RecordAcceptor, Role: acc(id), Tx: tx(client), MBal: mbal, Bal: bal, Votes: v,
	})
}

func (w *world) learn(client uint16, r core.Role, v core.Value) {
	w.tick()
	w.Learned(&core.Decision{Role: r, Val: v, Tx: tx(client)})
}

func (w *world) invoke(i int) { w.tick(); w.Invoked(i) }

func (w *world) answer(i int, v core.Value) { w.tick(); w.Returned(i, v) }

func (w *world) apply(client uint16, v core.Value) {
	w.outcome(client, 1, v)
	w.outcome(client, 2, v)
}

// choose makes both resource managers vote prepared, and a quorum of acceptors accept the votes.
func (w *world) choose(client uint16) {
	w.vote(client, 1, core.Prepared)
	w.vote(client, 2, core.Prepared)
	w.accept(client, 1, 0, 0, votes(3, 0))
	w.accept(client, 2, 0, 0, votes(3, 0))
}

// begin makes leader 1 start a ballot of c1.1.
func (w *world) begin(b core.Ballot) {
	w.tick()
	w.Durable(&core.Record{
		Type: core.RecordBallot, Role: core.Role{Kind: core.Leader, ID: 1}, Tx: tx(1), Bal: b,
	})
}

// tell sends a message about c1.1. Its other fields are those of msg.
func (w *world) tell(t core.MsgType, from, to core.Role, msg core.Message) {
	w.tick()
	msg.Type, msg.From, msg.To, msg.Tx = t, from, to, tx(1)
	w.Sent(&msg)
}

func (w *world) forget(r core.Role) {
	w.tick()
	w.Durable(&core.Record{Type: core.RecordForget, Role: r, Tx: tx(1)})
}

// commit runs a correct transaction.
func (w *world) commit(i int) {
	client := uint16(i + 1)
	w.invoke(i)
	w.choose(client)
	w.learn(client, core.Role{Kind: core.Leader, ID: 1}, core.Committed)
	w.apply(client, core.Committed)
	w.answer(i, core.Committed)
}

func TestMonitorKnowsTheLastBallot(t *testing.T) {
	w := newWorld(t)
	require.Zero(t, w.LastBallot())
	w.begin(5)
	require.Equal(t, core.Ballot(5), w.LastBallot())
	w.accept(1, 2, 7, 0, core.Votes{})
	require.Equal(t, core.Ballot(7), w.LastBallot())
}

func TestMonitorAcceptsCorrectRun(t *testing.T) {
	w := newWorld(t)
	w.commit(0)
	w.commit(1)
	w.Finish()
	require.Nil(t, w.Violation())
	require.True(t, w.Reached().Has(checker.SawCommit))
	require.True(t, w.Reached().Has(checker.SawReadCommitted))
}

// For every property, the monitor must report a run that violates it.
func TestMonitorDetectsViolations(t *testing.T) {
	ldr := core.Role{Kind: core.Leader, ID: 1}
	for _, c := range []struct {
		name string
		want checker.Property
		run  func(w *world)
	}{
		{"two values chosen in an instance", checker.Agreement, func(w *world) {
			w.choose(1)
			w.accept(1, 2, 1, 1, votes(2, 1))
			w.accept(1, 3, 1, 1, votes(2, 1))
		}},
		{"two outcomes learned", checker.Consistency, func(w *world) {
			w.choose(1)
			w.learn(1, ldr, core.Committed)
			w.learn(1, rm(1), core.Aborted)
		}},
		{"one commits and another aborts", checker.Consistency, func(w *world) {
			w.choose(1)
			w.outcome(1, 1, core.Committed)
			w.outcome(1, 2, core.Aborted)
		}},
		{"a commit that no acceptor has accepted", checker.Validity, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.vote(1, 2, core.Prepared)
			w.learn(1, ldr, core.Committed)
		}},
		{"acceptance of ballot 0 forgotten by a restart", checker.Durability, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.accept(1, 1, 0, 0, votes(1, 0))
			w.Sent(&core.Message{
				Type: core.MsgPhase2b, From: acc(1), To: ldr, Tx: tx(1), Votes: votes(1, 0),
			})
			w.Crashed(3, false)
			w.Restarted(3)
			w.accept(1, 1, 1, 0, core.Votes{})
		}},
		{"announced as finished before all have an outcome", checker.Validity, func(w *world) {
			w.choose(1)
			w.outcome(1, 1, core.Committed)
			w.Forgotten(0, ldr)
		}},
		{"one aborts what another commits", checker.Consistency, func(w *world) {
			w.choose(1)
			w.outcome(1, 1, core.Aborted)
			w.outcome(1, 2, core.Committed)
		}},
		{"committed with one prepared", checker.Validity, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.outcome(1, 1, core.Committed)
		}},
		{"commit learned with one prepared", checker.Validity, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.learn(1, ldr, core.Committed)
		}},
		{"commit learned before it is chosen", checker.Validity, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.vote(1, 2, core.Prepared)
			w.accept(1, 1, 0, 0, votes(3, 0))
			w.learn(1, ldr, core.Committed)
		}},
		{"prepared invented", checker.Validity, func(w *world) {
			w.accept(1, 1, 1, 1, votes(1, 2))
		}},
		{"abort that was neither voted nor chosen", checker.Validity, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.learn(1, ldr, core.Aborted)
		}},
		{"promise sent and lost", checker.Durability, func(w *world) {
			w.Sent(&core.Message{Type: core.MsgPhase1b, From: acc(1), To: ldr, Tx: tx(1), MBal: 1})
			w.Crashed(3, false)
		}},
		{"acceptance sent and lost", checker.Durability, func(w *world) {
			w.Sent(&core.Message{
				Type: core.MsgPhase2b, From: acc(1), To: ldr, Tx: tx(1), Votes: votes(1, 0),
			})
			w.Crashed(3, false)
		}},
		{"prepared vote without a prepared database", checker.History, func(w *world) {
			w.Sent(&core.Message{
				Type: core.MsgPhase2a, From: rm(1), To: acc(1), Tx: tx(1), Votes: votes(1, 0),
			})
		}},
		{"commit of a transaction that was never prepared", checker.History, func(w *world) {
			w.outcome(1, 1, core.Committed)
		}},
		{"rolled back although it is committed", checker.History, func(w *world) {
			w.choose(1)
			w.banks[0].Finish(tx(1), core.Aborted)
			w.Did(0, bank.RolledBack, core.NoValue, &w.banks[0])
		}},
		{"promise forgotten by a restart", checker.Durability, func(w *world) {
			w.accept(1, 1, 2, 0, core.Votes{})
			w.Sent(&core.Message{Type: core.MsgPhase1b, From: acc(1), To: ldr, Tx: tx(1), MBal: 2})
			w.Crashed(3, false)
			w.Restarted(3)
			w.accept(1, 1, 1, 1, votes(0, 3))
		}},
		{"acceptance forgotten by a restart", checker.Durability, func(w *world) {
			w.accept(1, 1, 2, 2, votes(0, 3))
			w.Sent(&core.Message{
				Type: core.MsgPhase2b, From: acc(1), To: ldr, Tx: tx(1), Bal: 2, Votes: votes(0, 3),
			})
			w.Crashed(3, false)
			w.Restarted(3)
			w.accept(1, 1, 3, 0, core.Votes{})
		}},
		{"ballot started and lost", checker.Durability, func(w *world) {
			w.begin(1)
			w.tell(core.MsgPhase1a, ldr, acc(1), core.Message{Bal: 2})
			w.Crashed(6, false)
		}},
		{"ballot reused", checker.Durability, func(w *world) {
			w.begin(2)
			w.Crashed(6, false)
			w.Restarted(6)
			w.begin(2)
		}},
		{"forgotten announced and lost", checker.Durability, func(w *world) {
			w.tell(core.MsgForgotten, acc(1), ldr, core.Message{})
			w.Crashed(3, false)
		}},
		{"low-water mark announced and lost", checker.Durability, func(w *world) {
			later := tx(1)
			later.Seq = 2
			w.txns[1].ID = later
			w.Sent(&core.Message{Type: core.MsgForgotten, From: acc(2), To: ldr, Tx: later, Low: 2})
			w.Durable(&core.Record{Type: core.RecordForget, Role: acc(2), Tx: later, Low: 0})
			w.Crashed(4, false)
		}},
		{"promise for a forgotten transaction", checker.Durability, func(w *world) {
			w.forget(acc(1))
			w.accept(1, 1, 1, 0, core.Votes{})
		}},
		{"vote changed", checker.History, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.vote(1, 1, core.Aborted)
		}},
		{"two prepared on one account", checker.History, func(w *world) {
			w.vote(1, 1, core.Prepared)
			w.Did(1, bank.Held, core.NoValue, &w.banks[0])
		}},
		{"reader refused because of another reader", checker.History, func(w *world) {
			w.txns[0].Work = bank.Work{Read: bank.SetOf(1)}
			w.vote(2, 1, core.Prepared)
			w.Did(0, bank.Refused, core.NoValue, &w.banks[0])
		}},
		{"applied twice", checker.History, func(w *world) {
			w.commit(0)
			w.banks[0].Reset(1, 2, -20) // 100, less 60 twice
			w.Did(0, bank.Applied, core.Committed, &w.banks[0])
		}},
		{"client told of an abort that was a commit", checker.Linearizability, func(w *world) {
			w.invoke(0)
			w.answer(0, core.Aborted)
			w.choose(1)
			w.Finish()
		}},
		{"client told of a commit that never happened", checker.Linearizability, func(w *world) {
			w.invoke(0)
			w.answer(0, core.Committed)
			w.Finish()
		}},
		{"response before the commit point", checker.Linearizability, func(w *world) {
			w.invoke(0)
			w.answer(0, core.Committed)
			w.choose(1)
			w.Finish()
		}},
		{"committed before its invocation", checker.Linearizability, func(w *world) {
			w.choose(1)
			w.invoke(0)
			w.Finish()
		}},
		{"stale read committed after a transfer", checker.Linearizability, func(w *world) {
			w.invoke(1)
			w.vote(2, 1, core.Prepared) // reads 100 and 100
			w.vote(2, 2, core.Prepared)
			w.apply(2, core.Aborted)
			w.commit(0)
			w.choose(2)
			w.Finish()
		}},
		{"overdraft in a transfer to the same account", checker.Linearizability, func(w *world) {
			w.txns[0].Work = bank.Work{From: 1, To: 1, Amount: 101}
			w.invoke(0)
			w.choose(1)
			w.Finish()
		}},
		{"unknown transaction", checker.Contract, func(w *world) {
			w.vote(3, 1, core.Prepared)
		}},
		{"reported by the simulator", checker.NonBlocking, func(w *world) {
			w.Broken(checker.NonBlocking, "rm1 waits")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			c.run(w)
			require.NotNil(t, w.Violation())
			require.Equal(t, c.want, w.Violation().Property, w.Violation().String())
		})
	}
}

// Announcing state is fine if that state survives a crash.
func TestMonitorAllowsAnnouncingDurableState(t *testing.T) {
	w := newWorld(t)
	ldr, res := core.Role{Kind: core.Leader, ID: 1}, core.Role{Kind: core.Resource, ID: 1}
	w.commit(0)
	w.begin(1)
	w.tell(core.MsgPhase1a, ldr, acc(1), core.Message{Bal: 1})
	w.begin(2)
	w.tell(core.MsgPhase2a, ldr, acc(1), core.Message{Bal: 2, Votes: votes(3, 0)})
	w.tell(core.MsgCommit, rm(1), res, core.Message{})
	w.tell(core.MsgDone, rm(1), ldr, core.Message{Val: core.Committed})
	w.forget(acc(1))
	w.tell(core.MsgForgotten, acc(1), ldr, core.Message{Low: 1})
	w.tell(core.MsgForgotten, rm(1), ldr, core.Message{Low: 1}) // keeps no log
	w.tell(core.MsgForget, rm(1), res, core.Message{Low: 1})
	w.tell(core.MsgForgotten, ldr, rm(2), core.Message{Low: 1}) // logs nothing
	for n := range core.NodeID(6) {
		w.Crashed(n+1, false)
		w.Restarted(n + 1)
	}
	w.begin(3)
	require.Nil(t, w.Violation())
}

// The acceptor recovers all its state, and only then ignores what it has announced.
func TestRegressionIsNotBlamedOnAnEarlierRestart(t *testing.T) {
	for _, sent := range []core.Message{
		{Type: core.MsgPhase1b, MBal: 2}, {Type: core.MsgPhase2b, Bal: 2, Votes: votes(0, 3)},
	} {
		w := newWorld(t)
		w.Crashed(3, false)
		w.Restarted(3)
		w.accept(1, 1, 2, sent.Bal, sent.Votes)
		w.tell(sent.Type, acc(1), core.Role{Kind: core.Leader, ID: 1}, sent)
		w.accept(1, 1, 1, 1, votes(0, 3))
		require.Contains(t, w.Violation().Detail, "the crash may be unrelated")
	}
}

func TestOverlapRequiresConcurrentCommitsOnOneAccount(t *testing.T) {
	for _, c := range []struct {
		name   string
		read   bank.Account
		answer core.Value
		apart  bool
		want   bool
	}{
		{"both at once", 1, core.Committed, false, true},
		{"one after the other", 1, core.Committed, true, false},
		{"on other accounts", 3, core.Committed, false, false},
		{"one aborted", 1, core.Aborted, false, false},
	} {
		w := newWorld(t)
		w.txns[1].Work.Read = bank.SetOf(c.read)
		w.invoke(0)
		if !c.apart {
			w.invoke(1)
		}
		w.answer(0, core.Committed)
		if c.apart {
			w.invoke(1)
		}
		w.answer(1, c.answer)
		w.Finish()
		require.Equal(t, c.want, w.Reached().Has(checker.SawOverlap), c.name)
	}
}

func TestMonitorKeepsTheFirstViolation(t *testing.T) {
	w := newWorld(t)
	w.vote(1, 1, core.Prepared)
	w.vote(1, 1, core.Aborted)
	first := *w.Violation()
	w.Broken(checker.Contract, "later")
	require.Equal(t, first, *w.Violation())
	require.Equal(t, 2, first.Step)
}

func TestPropertyAndMilestoneNamesRoundTrip(t *testing.T) {
	for p := checker.Agreement; int(p) < checker.NumProperties; p++ {
		require.NotEmpty(t, p.String(), "property %d has no name", uint8(p))
		got, err := checker.ParseProperty(p.String())
		require.NoError(t, err)
		require.Equal(t, p, got)
	}
	for m := checker.SawCommit; int(m) < checker.NumMilestones; m++ {
		require.NotEmpty(t, m.String(), "milestone %d has no name", uint8(m))
		got, err := checker.ParseMilestone(m.String())
		require.NoError(t, err)
		require.Equal(t, m, got)
	}
	_, err := checker.ParseProperty("agreement")
	require.ErrorContains(t, err, `"agreement"`)
	_, err = checker.ParseMilestone("")
	require.Error(t, err)
}

// A type that the monitor does not list would never be checked, so the monitor panics on it.
func TestEveryMessageTypeIsListed(t *testing.T) {
	for m := core.NoMsg; int(m) < core.NumMsgTypes; m++ {
		w := newWorld(t)
		from := core.Role{Kind: core.Leader, ID: 1}
		require.NotPanics(t, func() { w.Sent(&core.Message{Type: m, From: from, To: from, Tx: tx(1)}) })
	}
}

// Among custom records, only those of acceptors are checked.
func TestCustomAcceptorRecordsAreChecked(t *testing.T) {
	w := newWorld(t)
	w.Durable(&core.Record{
		Type: core.Own[core.RecordType]("Logs"), Role: core.Role{Kind: core.Acceptor, ID: 1}, Tx: tx(1),
		Members: core.SetOf(1, 2), Votes: core.VoteOf(1, core.Prepared),
	})
	require.Equal(t, checker.Validity, w.Violation().Property, "rm1 never prepared")
}

// In the last-agent optimization, the deciding participant logs only the decision. That counts as
// its vote only if its database has prepared.
func TestDurableDecisionImpliesPreparedVote(t *testing.T) {
	for _, held := range []bool{true, false} {
		w := newWorld(t)
		l, err := core.NewLayout(core.Sizes{RMs: 1})
		require.NoError(t, err)
		txn := checker.Txn{ID: tx(1), RM: 1, Members: core.SetOf(1), Work: bank.Work{From: 1, Amount: 60}}
		w.Reset(l, []checker.Txn{txn}, 1, 100)
		if held {
			w.banks[0].Prepare(&core.Message{Tx: txn.ID, Members: txn.Members}, txn.Work)
			w.Did(0, bank.Held, core.NoValue, &w.banks[0])
		}
		w.Durable(&core.Record{Type: core.RecordOutcome, Role: rm(1), Tx: tx(1), Val: core.Committed})
		require.Equal(t, held, w.Violation() == nil, "%v", w.Violation())
	}
}
