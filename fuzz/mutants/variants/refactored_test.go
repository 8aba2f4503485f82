package variants

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// refactored is a two-phase commit with an optional bug, after changes that keep its behavior.
type refactored struct {
	protocol.Defaults
	bug     bug
	changes change
}

type bug uint8

const (
	noBug            bug = iota
	unloggedOutcome      // the coordinator does not log its decision
	abortsInDoubt        // a participant rolls back when it times out
	ignoresRecovered     // a restarted participant does not commit the branch that it has found
	splitsDecision       // the coordinator logs its own record, and then a RecordOutcome
	armsInRecovery       // OnRecord arms a timer, which panics
)

// A change is a set of refactorings.
type change uint16

const (
	renameRecord change = 1 << iota
	reorderSends
	addAcknowledgment
	addRecord
	renameMessage
	renameTimer
	mergeMessages
	addHop
	batchOnTimer
	raiseFirstBallot
	waitLonger
)

func (refactored) Name() string { return "refactored" }

func (refactored) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 2, TMs: 1}, core.Sizes{RMs: 3, TMs: 1}
}

func (p refactored) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &refactoredTM{refactored: p}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &refactoredRM{refactored: p}})
}

func (p refactored) has(c change) bool { return p.changes&c != 0 }

// choose returns a value as it is before or after a change.
func choose[T any](p refactored, c change, before, after T) T {
	if p.has(c) {
		return after
	}
	return before
}

var (
	msgStart = core.Own[core.MsgType]("Start")
	msgAck   = core.Own[core.MsgType]("Ack")
	msgHop   = core.Own[core.MsgType]("Hop")

	recordAudit    = core.Own[core.RecordType]("Audit")
	recordDecision = core.Own[core.RecordType]("Decision")
)

func (p refactored) msgAsk() core.MsgType {
	name := choose(p, renameMessage, "Ask", "Can-commit")
	return choose(p, mergeMessages, core.Own[core.MsgType](name), msgStart)
}

func (p refactored) timerPoll() core.TimerKind {
	return core.Own[core.TimerKind](choose(p, renameTimer, "Poll", "Inquire"))
}

type refactoredTM struct {
	refactored
	votes   core.Votes
	outcome core.Value
}

func (c *refactoredTM) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case m.Type == msgAck:
	case c.outcome != core.NoValue && m.From != tx.Self():
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	case c.outcome != core.NoValue:
	case m.Type == core.MsgVote:
		arm(tx, core.TimerTakeOver)
		c.votes = c.votes.Union(core.VoteOf(m.From.ID, m.Val))
		if outcome := c.votes.Outcome(tx.Members()); outcome != core.NoValue {
			c.decide(tx, outcome)
		}
	case c.has(addHop) && m.Type != msgHop:
		tx.Send(tx.Self(), core.Message{Type: msgHop})
	default:
		c.ask(tx)
	}
}

func (c *refactoredTM) ask(tx *protocol.Tx) {
	if c.has(addRecord) {
		tx.Log(core.Record{Type: recordAudit})
	}
	name := choose(c.refactored, renameRecord, "Begun", "Started")
	tx.Log(core.Record{Type: core.Own[core.RecordType](name)})
	ids := []uint8{1, 2, 3}
	if c.has(reorderSends) {
		slices.Reverse(ids)
	}
	m := core.Message{Type: c.msgAsk(), Bal: choose[core.Ballot](c.refactored, raiseFirstBallot, 1, 5)}
	for _, id := range ids {
		tx.Broadcast(core.RM, tx.Members()&core.SetOf(id), m)
	}
	arm(tx, core.TimerTakeOver)
}

func (c *refactoredTM) decide(tx *protocol.Tx, outcome core.Value) {
	c.outcome = outcome
	if c.bug == splitsDecision {
		tx.Log(core.Record{Type: recordDecision, Low: uint32(outcome)})
	}
	if c.bug != unloggedOutcome {
		tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	}
	tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.OutcomeMsg(outcome)})
	tx.Send(client(tx), core.Message{Type: core.OutcomeMsg(outcome)})
	tx.Disarm(core.TimerTakeOver)
}

func (c *refactoredTM) OnTimer(tx *protocol.Tx, _ core.TimerKind) { c.decide(tx, core.Aborted) }

func (c *refactoredTM) OnRecord(tx *protocol.Tx, r core.Record) {
	switch {
	case c.bug == armsInRecovery:
		arm(tx, core.TimerRetry)
	case r.Type == recordDecision:
		c.outcome = core.Value(r.Low)
	case r.Type == core.RecordOutcome:
		c.outcome = r.Val
	}
}

type refactoredRM struct {
	refactored
	vote        core.Value
	isRecovered bool
	hasWaited   bool
}

func (p *refactoredRM) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest:
		tx.Send(tx.Layout().Coordinator(0), core.Message{Type: msgStart})
	case p.msgAsk():
		if p.has(addAcknowledgment) {
			tx.Send(m.From, core.Message{Type: msgAck})
		}
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	case core.MsgVote, core.MsgFound:
		p.vote, p.isRecovered = m.Val, m.Type == core.MsgFound
		if p.has(batchOnTimer) {
			arm(tx, timerBatch)
		} else {
			p.sendVote(tx)
		}
	case core.MsgCommit, core.MsgAbort:
		if m.Type == core.MsgAbort || !p.isRecovered || p.bug != ignoresRecovered {
			tx.Send(tx.Database(), m)
		}
		tx.Forget()
	default:
	}
}

func (p *refactoredRM) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	switch {
	case kind != timerBatch && p.has(waitLonger) && !p.hasWaited:
		p.hasWaited = true
		arm(tx, kind)
	case kind != timerBatch && p.bug == abortsInDoubt:
		tx.Send(tx.Database(), core.Message{Type: core.MsgAbort})
	default:
		p.sendVote(tx)
	}
}

func (p *refactoredRM) sendVote(tx *protocol.Tx) {
	tx.Send(tx.Layout().Coordinator(0), core.Message{Type: core.MsgVote, Val: p.vote})
	arm(tx, p.timerPoll())
}

func (*refactoredRM) OnRecord(*protocol.Tx, core.Record) {}
