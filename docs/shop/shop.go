// Package shop is a two-phase commit as a shop might write it: one coordinator, and a resource
// manager in front of every database. A resource manager logs its vote before it sends it, and the
// coordinator logs its decision before it tells any other process.
package shop

import (
	"encoding/binary"
	"fmt"

	"paxoscommit/core"
)

// Protocol is what you give to fuzz.Check. The resource managers are rm1, rm2, ..., and the
// coordinator is a transaction manager (tm1).
type Protocol struct{}

// Name is how schedules call the protocol.
func (Protocol) Name() string { return "shop" }

// Options returns the names of switches; this protocol has none.
func (Protocol) Options() []string { return nil }

// Limits returns how many roles there can be, at least and at most.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 8, TMs: 1}
}

// Validate accepts layouts in which every role has a node of its own.
func (Protocol) Validate(l *core.Layout) error {
	if l.Nodes != l.Roles() {
		return fmt.Errorf("shop: %d roles on %d nodes", l.Roles(), l.Nodes)
	}
	return nil
}

// New returns a process before it knows which role it has.
func (Protocol) New() core.Machine { return &process{} }

// process is a resource manager or the coordinator.
type process struct {
	me  core.Role
	txs core.Table[state]
}

// state is what a process knows about one transaction.
type state struct {
	members core.Set   // the resource managers that take part
	client  core.Role  // resource manager: the client that asked here
	vote    core.Value // resource manager: its own vote
	votes   core.Votes // coordinator: the votes that have arrived
	outcome core.Value
}

var coordinator = core.Role{Kind: core.TM, ID: 1}

// Reset makes p the process of a node that starts with an empty log.
func (p *process) Reset(l *core.Layout, node core.NodeID) {
	p.txs.Clear()
	for _, r := range l.AppendRoles(nil) {
		if l.NodeOf(r) == node && r.Kind != core.Resource {
			p.me = r
		}
	}
}

// CopyFrom makes p equal to another process, and shares no memory with it.
func (p *process) CopyFrom(src core.Machine) {
	p.me = src.(*process).me
	p.txs.CopyFrom(&src.(*process).txs)
}

// AppendKey encodes everything that p knows: two processes with equal bytes must behave alike.
func (p *process) AppendKey(b []byte) []byte {
	for _, i := range p.txs.Sorted(nil) {
		tx, t := p.txs.At(int(i))
		b = append(tx.AppendKey(b), t.client.ID, byte(t.vote), byte(t.outcome))
		b = binary.AppendUvarint(t.votes.AppendKey(b), uint64(t.members))
	}
	return b
}

// Remember calls do for each transaction that p has not forgotten.
func (p *process) Remember(do func(core.Role, core.TxID)) {
	for _, i := range p.txs.Sorted(nil) {
		tx, _ := p.txs.At(int(i))
		do(p.me, tx)
	}
}

// Step takes one input, and puts into out what the process wants done.
func (p *process) Step(in *core.Input, out *core.Output) error {
	switch in.Type {
	case core.InputMessage:
		m := &in.Msg
		if m.To != p.me {
			return fmt.Errorf("shop: %v: %w", m, core.ErrMisrouted)
		}
		t := p.txs.Put(m.Tx)
		t.members = m.Members
		if p.me == coordinator {
			p.coordinate(m, t, out)
		} else {
			p.handleAsRM(m, t, out)
		}
	case core.InputTimer:
		if t := p.txs.Get(in.Timer.Tx); t != nil && t.outcome == core.NoValue {
			p.timeOut(in.Timer, t, out)
		}
	case core.InputRecord: // after a restart: the next record of the log
		t := p.txs.Put(in.Rec.Tx)
		t.members = in.Rec.Members
		if in.Rec.Type == core.RecordVote {
			t.vote = in.Rec.Val
		} else {
			t.outcome = in.Rec.Val
		}
	case core.InputRestart: // after a restart: that was the whole log
		for _, i := range p.txs.Sorted(nil) {
			if tx, t := p.txs.At(int(i)); t.vote != core.NoValue && t.outcome == core.NoValue {
				p.sendVote(tx, t, out)
			}
		}
	default:
		return fmt.Errorf("shop: input %d: %w", in.Type, core.ErrMisrouted)
	}
	return nil
}

// handleAsRM handles a message to a resource manager.
func (p *process) handleAsRM(m *core.Message, t *state, out *core.Output) {
	switch m.Type {
	case core.MsgRequest: // a client wants this transaction to commit
		t.client = m.From
		if t.outcome != core.NoValue {
			p.tell(m.From, m.Tx, t, out)
			return
		}
		p.send(&out.Send, core.MsgRequest, coordinator, m.Tx, t)
	case core.MsgPrepare: // the coordinator wants a vote
		switch {
		case t.outcome != core.NoValue:
		case t.vote != core.NoValue:
			p.sendVote(m.Tx, t, out)
		default:
			p.send(&out.Send, core.MsgPrepare, p.database(), m.Tx, t)
		}
	case core.MsgVote, core.MsgFound: // the database is prepared, or has refused
		switch {
		case t.outcome != core.NoValue:
			// The PREPARE was slow and came after the outcome. The database has forgotten the
			// transaction, so it must hear the outcome again: it would keep its locks for ever.
			p.tell(p.database(), m.Tx, t, out)
		case t.vote == core.NoValue:
			t.vote = m.Val
			out.Write(core.RecordVote, p.me, m.Tx, t.members).Val = t.vote
			p.sendVote(m.Tx, t, out)
		}
	case core.MsgCommit:
		p.learn(core.Committed, m.Tx, t, out)
	case core.MsgAbort:
		p.learn(core.Aborted, m.Tx, t, out)
	default:
	}
}

// sendVote sends the vote, and again when there is no answer.
func (p *process) sendVote(tx core.TxID, t *state, out *core.Output) {
	p.send(&out.Gated, core.MsgVote, coordinator, tx, t).Val = t.vote
	core.PutTimer(&out.Arm, core.TimerRetry, p.me, tx, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

// learn logs the outcome, and then tells the database and the client.
func (p *process) learn(v core.Value, tx core.TxID, t *state, out *core.Output) {
	if t.outcome == core.NoValue {
		t.outcome = v
		out.Write(core.RecordOutcome, p.me, tx, t.members).Val = v
		out.Decide(v, p.me, tx, t.members)
	}
	p.tell(p.database(), tx, t, out)
	if t.client.ID != 0 {
		p.tell(t.client, tx, t, out)
	}
}

// coordinate handles a message to the coordinator.
func (p *process) coordinate(m *core.Message, t *state, out *core.Output) {
	if t.outcome != core.NoValue {
		p.tell(m.From, m.Tx, t, out)
		return
	}
	if m.Type == core.MsgVote {
		t.votes = t.votes.Union(core.VoteOf(m.From.ID, m.Val))
	}
	if v := t.votes.Outcome(t.members); v != core.NoValue {
		p.decide(v, m.Tx, t, out)
		return
	}
	p.askForVotes(m.Tx, t, out)
}

// askForVotes asks every member whose vote is missing, and waits.
func (p *process) askForVotes(tx core.TxID, t *state, out *core.Output) {
	missing := t.members &^ t.votes.Instances()
	for s := missing; s != 0; s &= s - 1 {
		p.send(&out.Send, core.MsgPrepare, core.Role{Kind: core.RM, ID: s.First()}, tx, t)
	}
	await := core.Await{Kind: core.RM, IDs: missing}
	core.PutTimer(&out.Arm, core.TimerRetry, p.me, tx, await)
	core.PutTimer(&out.Arm, core.TimerTakeOver, p.me, tx, await)
}

// decide logs the decision, and then tells every member.
func (p *process) decide(v core.Value, tx core.TxID, t *state, out *core.Output) {
	t.outcome = v
	out.Write(core.RecordOutcome, p.me, tx, t.members).Val = v
	for s := t.members; s != 0; s &= s - 1 {
		p.tell(core.Role{Kind: core.RM, ID: s.First()}, tx, t, out)
	}
}

// timeOut handles a timer of a transaction that has no outcome yet.
func (p *process) timeOut(timer core.Timer, t *state, out *core.Output) {
	switch {
	case p.me != coordinator:
		p.sendVote(timer.Tx, t, out)
	case timer.Kind == core.TimerTakeOver: // a vote is missing for too long
		p.decide(core.Aborted, timer.Tx, t, out)
	default:
		p.askForVotes(timer.Tx, t, out)
	}
}

// database is the database behind this resource manager.
func (p *process) database() core.Role { return core.Role{Kind: core.Resource, ID: p.me.ID} }

// tell sends the outcome, once everything in the log is durable.
func (p *process) tell(to core.Role, tx core.TxID, t *state, out *core.Output) {
	p.send(&out.Gated, core.OutcomeMsg(t.outcome), to, tx, t)
}

// send puts a message into out.Send, to leave now, or into out.Gated, to leave when everything that
// was written so far is durable.
func (p *process) send(
	where *[]core.Message, m core.MsgType, to core.Role, tx core.TxID, t *state,
) *core.Message {
	return core.PutMessage(where, m, p.me, to, tx, t.members)
}
