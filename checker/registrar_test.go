package checker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// dynamicWorld is a monitor of one transaction with one acceptor. rm1 is required, and rm2 and rm3
// are optional.
type dynamicWorld struct {
	checker.Monitor
	step int
}

func newDynamicWorld(t *testing.T) *dynamicWorld {
	return dynamicBy(t, (*checker.Monitor).Reset)
}

func dynamicBy(
	t *testing.T, reset func(*checker.Monitor, *core.Layout, []checker.Txn, int, int64),
) *dynamicWorld {
	t.Helper()
	l, err := core.NewLayout(core.Sizes{RMs: 3, Acceptors: 1, Leaders: 1, Registrars: 1})
	require.NoError(t, err)
	w := &dynamicWorld{}
	reset(&w.Monitor, l, []checker.Txn{{
		ID: tx(1), RM: 1, Members: core.FullSet(3), Optional: core.SetOf(2, 3),
		Work: bank.Work{From: 1, To: 1, Amount: 1},
	}}, 1, 100)
	return w
}

func (w *dynamicWorld) record(t core.RecordType, r core.Role, v core.Value, joined ...uint8) {
	w.step++
	w.Step(w.step)
	w.Durable(&core.Record{
		Type: t, Role: r, Tx: tx(1), Members: core.FullSet(3), Val: v, Joined: core.SetOf(joined...),
	})
}

func (w *dynamicWorld) join(joined ...uint8) {
	w.record(core.RecordJoin, registrar(), core.NoValue, joined...)
}

func (w *dynamicWorld) closeSet(joined ...uint8) {
	w.record(core.RecordVote, registrar(), core.Prepared, joined...)
}

func (w *dynamicWorld) vote(id uint8) {
	w.Did(0, bank.Held, core.NoValue, bankOf(id))
	w.Sent(&core.Message{
		Type: core.MsgPhase2a, From: rm(id), To: acc(1), Tx: tx(1), Votes: core.VoteOf(id, core.Prepared),
	})
}

func (w *dynamicWorld) commits(id uint8) { w.Did(0, bank.Applied, core.Committed, bankOf(id)) }

func bankOf(rm uint8) *bank.Bank {
	b := &bank.Bank{}
	b.Reset(rm, 3, 100)
	return b
}

// choose makes the acceptor accept a set and some votes in ballot 0.
func (w *dynamicWorld) choose(set, prepared core.Set) {
	w.step++
	w.Step(w.step)
	w.Durable(&core.Record{
		Type: core.RecordAcceptor, Role: acc(1), Tx: tx(1), Members: core.FullSet(3),
		Val: core.Prepared, Joined: set, Votes: votes(prepared, 0),
	})
}

func (w *dynamicWorld) learn(v core.Value) {
	w.Learned(&core.Decision{Role: core.Role{Kind: core.Leader, ID: 1}, Val: v, Tx: tx(1)})
}

func (w *dynamicWorld) tell(t core.MsgType, from core.Role, to uint8) {
	w.Sent(&core.Message{Type: t, From: from, To: rm(to), Tx: tx(1)})
}

// tellSet makes the acceptor announce that it has accepted a set.
func (w *dynamicWorld) tellSet(set core.Set) {
	w.Sent(&core.Message{
		Type: core.MsgPhase2b, From: acc(1), To: core.Role{Kind: core.Leader, ID: 1}, Tx: tx(1),
		Val: core.Prepared, Joined: set,
	})
}

func registrar() core.Role { return core.Role{Kind: core.Registrar, ID: 1} }

// commit runs a transaction that rm1 and rm2 join, and for which rm3 is too late.
func (w *dynamicWorld) commit() {
	w.Invoked(0)
	w.join(1)
	w.join(1, 2)
	w.tell(core.MsgJoined, registrar(), 2)
	w.vote(1)
	w.closeSet(1, 2)
	w.tell(core.MsgTooLate, registrar(), 3)
	w.vote(2)
	w.choose(3, 3)
	w.learn(core.Committed)
	w.commits(1)
	w.commits(2)
	w.tell(core.MsgTooLate, core.Role{Kind: core.Leader, ID: 1}, 3)
	w.Forgotten(0, registrar())
	w.Finish()
}

func TestMonitorAcceptsCommitOfJoinedSubset(t *testing.T) {
	w := newDynamicWorld(t)
	w.commit()
	require.Nil(t, w.Violation())
	require.True(t, w.Reached().Has(checker.SawSubset))
	require.True(t, w.Reached().Has(checker.SawTooLate))
	require.Equal(t, core.SetOf(1, 2), w.Takers(0))
	require.Equal(t, core.SetOf(3), w.LeftOut(0))
}

// A resource manager outside the participant set commits without having voted. No single monitor
// can detect that.
func TestTogetherDetectsCommitByNonParticipant(t *testing.T) {
	for outside, want := range []string{
		"", "Validity at step 0: rm2 committed c1.1, but its participants are only rm {1}",
	} {
		var list []*checker.Monitor
		for node := range 4 {
			w := dynamicBy(t, (*checker.Monitor).ResetPart)
			switch {
			case node == 0:
				w.closeSet(1)
			case node == 1:
				w.vote(1)
				w.commits(1)
			case node == 2:
				w.choose(core.SetOf(1), core.SetOf(1))
			case outside == 1:
				w.commits(2)
			}
			require.Nil(t, w.Violation())
			list = append(list, &w.Monitor)
		}
		v := newDynamicWorld(t).Together(list)
		if want == "" {
			require.Nil(t, v)
			continue
		}
		require.NotNil(t, v)
		require.Equal(t, want, v.String())
	}
}

func TestMonitorDetectsRegistrarViolations(t *testing.T) {
	for _, c := range []struct {
		name string
		want checker.Property
		run  func(w *dynamicWorld)
	}{
		{"a member that has joined is not prepared", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1, 2)
			w.vote(1)
			w.choose(3, 1)
			w.learn(core.Committed)
		}},
		{"a required member is not in the set", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(2)
			w.vote(2)
			w.choose(2, 2)
			w.learn(core.Committed)
		}},
		{"the set is not chosen", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1)
			w.vote(1)
			w.choose(0, 1)
			w.learn(core.Committed)
		}},
		{"an acknowledged join is not in the set", checker.Durability, func(w *dynamicWorld) {
			w.join(1, 2)
			w.tell(core.MsgJoined, registrar(), 2)
			w.closeSet(1)
		}},
		{"a join is acknowledged after the set is closed", checker.Durability, func(w *dynamicWorld) {
			w.closeSet(1)
			w.tell(core.MsgJoined, registrar(), 2)
		}},
		{"a rejected join is in the set", checker.Durability, func(w *dynamicWorld) {
			w.closeSet(1, 2)
			w.tell(core.MsgTooLate, core.Role{Kind: core.Leader, ID: 1}, 2)
		}},
		{"too late for a set that may still change", checker.Durability, func(w *dynamicWorld) {
			w.tell(core.MsgTooLate, registrar(), 2)
		}},
		{"a vote from outside the set", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1)
			w.vote(2)
		}},
		{"a set without a member that has voted", checker.Validity, func(w *dynamicWorld) {
			w.vote(2)
			w.closeSet(1)
		}},
		{"a commit outside the set", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1)
			w.vote(1)
			w.choose(1, 1)
			w.commits(2)
		}},
		{"an abort because of a vote from outside the set", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1)
			w.vote(1)
			w.choose(1, 1)
			w.Durable(&core.Record{
				Type: core.RecordAcceptor, Role: acc(1), Tx: tx(1), Members: core.FullSet(3),
				MBal: 1, Bal: 1, Val: core.Prepared, Joined: 1, Votes: votes(1, 6),
			})
			w.learn(core.Aborted)
		}},
		{"finished without a member of the set", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1, 2)
			w.vote(1)
			w.vote(2)
			w.choose(3, 3)
			w.commits(1)
			w.Forgotten(0, registrar())
		}},
		{"a join acknowledged and lost", checker.Durability, func(w *dynamicWorld) {
			w.tell(core.MsgJoined, registrar(), 1)
			w.Crashed(6, false)
		}},
		{"a set proposed and lost", checker.Durability, func(w *dynamicWorld) {
			w.join(1)
			w.tell(core.MsgPhase2a, registrar(), 1)
			w.Crashed(6, false)
		}},
		{"forgotten announced and lost", checker.Durability, func(w *dynamicWorld) {
			w.tell(core.MsgForgotten, registrar(), 1)
			w.Crashed(6, false)
		}},
		{"a join of a forgotten transaction", checker.Durability, func(w *dynamicWorld) {
			w.record(core.RecordForget, registrar(), core.NoValue)
			w.join(1)
		}},
		{"a set accepted, announced and lost", checker.Durability, func(w *dynamicWorld) {
			w.closeSet(1)
			w.tellSet(1)
			w.Crashed(4, false)
		}},
		{"a set accepted, and forgotten by a restart", checker.Durability, func(w *dynamicWorld) {
			w.closeSet(1)
			w.choose(1, 0)
			w.tellSet(1)
			w.Crashed(4, false)
			w.Restarted(4)
			w.record(core.RecordAcceptor, acc(1), core.NoValue)
		}},
		{"a set that was never proposed", checker.Validity, func(w *dynamicWorld) {
			w.closeSet(1)
			w.choose(3, 0)
		}},
		{"two values in one ballot", checker.Agreement, func(w *dynamicWorld) {
			w.closeSet(1)
			w.choose(1, 0)
			w.record(core.RecordAcceptor, acc(1), core.Aborted)
		}},
		{"two values in two ballots", checker.Agreement, func(w *dynamicWorld) {
			w.closeSet(1)
			w.choose(1, 0)
			w.Durable(&core.Record{
				Type: core.RecordAcceptor, Role: acc(1), Tx: tx(1), MBal: 1, Bal: 1, Val: core.Aborted,
			})
		}},
		{"another set after a restart", checker.History, func(w *dynamicWorld) {
			w.closeSet(1)
			w.closeSet(1, 2)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newDynamicWorld(t)
			c.run(w)
			require.NotNil(t, w.Violation())
			require.Equal(t, c.want, w.Violation().Property, w.Violation())
		})
	}
}

func TestAgreementOfRegistrarNamesBothBallots(t *testing.T) {
	w := newDynamicWorld(t)
	w.closeSet(1)
	w.choose(1, 0)
	w.Durable(&core.Record{
		Type: core.RecordAcceptor, Role: acc(1), Tx: tx(1), MBal: 3, Bal: 3, Val: core.Aborted,
	})
	require.Equal(t, "aborted {} is chosen for the registrar of c1.1 in ballot 3, but prepared {1} "+
		"was chosen earlier, in ballot 0", w.Violation().Detail)
}
