package variants

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

var (
	msgElect   = core.Own[core.MsgType]("Elect")
	msgGrant   = core.Own[core.MsgType]("Grant")
	recordTerm = core.Own[core.RecordType]("Term")
)

// election makes the coordinator win a term from rm1 first. Its messages, timer and record belong
// to no transaction, and its terms come from Layout.NextBallot.
type election struct {
	term             core.Ballot
	isRunning, isWon bool
}

func (e *election) start(shared *protocol.Tx) {
	if !e.isRunning {
		e.OnTimer(shared, core.TimerRetry)
	}
}

func (e *election) OnTimer(shared *protocol.Tx, kind core.TimerKind) {
	if next := shared.Layout().NextBallot(1, e.term); next != 0 {
		e.term, e.isRunning = next, true
		shared.Log(core.Record{Type: recordTerm, Bal: next})
		shared.Send(core.Role{Kind: core.RM, ID: 1}, core.Message{Type: msgElect, Bal: next})
		shared.Arm(kind, core.Await{Kind: core.RM, IDs: core.SetOf(1)})
	}
}

func (e *election) OnMessage(shared *protocol.Tx, m core.Message) {
	if m.Type == msgElect {
		m.Type, m.Votes = msgGrant, core.VoteOf(1, core.Prepared)
		shared.Send(m.From, m)
		return
	}
	if m.Bal != e.term || !e.isRunning || e.isWon {
		return
	}
	e.isWon = true
	shared.Disarm(core.TimerRetry)
	for tx := range shared.Transactions() {
		switch c := tx.State().(*coordinator); {
		case c.outcome != core.NoValue: // a decision outlasts the term
		case c.CommitsLate && e.term > 1:
			c.decide(tx, core.Committed)
		default:
			c.ask(tx)
		}
	}
}

func (e *election) OnRecord(_ *protocol.Tx, r core.Record) { e.term = r.Bal }
