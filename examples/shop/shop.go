// Package shop is an example two-phase commit (2PC) with one coordinator and a resource manager in
// front of each database. A resource manager logs its vote before sending it, and the coordinator
// logs its decision before announcing it.
package shop

import (
	"encoding/binary"
	"fmt"

	"paxoscommit/core"
)

// Protocol is the value to pass to fuzz.Check. The resource managers are rm1, rm2, ..., and the
// coordinator is the transaction manager tm1.
type Protocol struct{}

// Name returns the name of the protocol in schedules.
func (Protocol) Name() string { return "shop" }

// Options returns the names of the protocol's options. It has none.
func (Protocol) Options() []string { return nil }

// Limits returns the minimum and maximum number of each role.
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

// New returns a process without a role. Reset assigns one.
func (Protocol) New() core.Machine { return &process{} }

// process is a resource manager or the coordinator.
type process struct {
	me  core.Role
	txs core.Table[state]
}

// state is what a process knows about one transaction.
type state struct {
	members core.Set   // the participants
	client  core.Role  // resource manager: the client that sent the request here
	vote    core.Value // resource manager: its own vote
	votes   core.Votes // coordinator: the votes that have arrived
	outcome core.Value
}

var coordinator = core.Role{Kind: core.TM, ID: 1}

// Reset initializes p for a node with an empty log.
func (p *process) Reset(l *core.Layout, node core.NodeID) {
	p.txs.Clear()
	for _, r := range l.AppendRoles(nil) {
		if l.NodeOf(r) == node && r.Kind != core.Resource {
			p.me = r
		}
	}
}

// CopyFrom makes p a deep copy of src.
func (p *process) CopyFrom(src core.Machine) {
	p.me = src.(*process).me
	p.txs.CopyFrom(&src.(*process).txs)
}

// AppendKey encodes the whole state. Processes with equal keys must behave identically.
func (p *process) AppendKey(b []byte) []byte {
	for _, i := range p.txs.Sorted(nil) {
		tx, t := p.txs.At(int(i))
		b = append(tx.AppendKey(b), t.client.ID, byte(t.vote), byte(t.outcome))
		b = binary.AppendUvarint(t.votes.AppendKey(b), uint64(t.members))
	}
	return b
}

// Remember calls do for each transaction that p still holds.
func (p *process) Remember(do func(core.Role, core.TxID)) {
	for _, i := range p.txs.Sorted(nil) {
		tx, _ := p.txs.At(int(i))
		do(p.me, tx)
	}
}

// Step handles one input and appends its effects to out.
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
			p.handleTimer(in.Timer, t, out)
		}
	case core.InputRecord: // log replay after a restart
		t := p.txs.Put(in.Rec.Tx)
		t.members = in.Rec.Members
		if in.Rec.Type == core.RecordVote {
			t.vote = in.Rec.Val
		} else {
			t.outcome = in.Rec.Val
		}
	case core.InputRestart: // log replay is complete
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
	case core.MsgRequest: // a client asks to commit the transaction
		t.client = m.From
		if t.outcome != core.NoValue {
			p.tell(m.From, m.Tx, t, out)
			return
		}
		p.send(&out.Send, core.MsgRequest, coordinator, m.Tx, t)
	case core.MsgPrepare: // the coordinator asks for a vote
		switch {
		case t.outcome != core.NoValue:
		case t.vote != core.NoValue:
			p.sendVote(m.Tx, t, out)
		default:
			p.send(&out.Send, core.MsgPrepare, p.database(), m.Tx, t)
		}
	case core.MsgVote, core.MsgFound: // the database has prepared, or has failed to
		switch {
		case t.outcome != core.NoValue:
			// The PREPARE was delayed until after the outcome. The database had forgotten the transaction,
			// so it needs the outcome again. Otherwise it would hold its locks forever.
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

// sendVote sends the vote and arms a timer to resend it.
func (p *process) sendVote(tx core.TxID, t *state, out *core.Output) {
	p.send(&out.Gated, core.MsgVote, coordinator, tx, t).Val = t.vote
	core.PutTimer(&out.Arm, core.TimerRetry, p.me, tx, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

// learn logs the outcome, then sends it to the database and the client.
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

// askForVotes sends a prepare to every participant that has not voted, and arms the timers.
func (p *process) askForVotes(tx core.TxID, t *state, out *core.Output) {
	missing := t.members &^ t.votes.Instances()
	for s := missing; s != 0; s &= s - 1 {
		p.send(&out.Send, core.MsgPrepare, core.Role{Kind: core.RM, ID: s.First()}, tx, t)
	}
	await := core.Await{Kind: core.RM, IDs: missing}
	core.PutTimer(&out.Arm, core.TimerRetry, p.me, tx, await)
	core.PutTimer(&out.Arm, core.TimerTakeOver, p.me, tx, await)
}

// decide logs the decision, then sends it to every participant.
func (p *process) decide(v core.Value, tx core.TxID, t *state, out *core.Output) {
	t.outcome = v
	out.Write(core.RecordOutcome, p.me, tx, t.members).Val = v
	for s := t.members; s != 0; s &= s - 1 {
		p.tell(core.Role{Kind: core.RM, ID: s.First()}, tx, t, out)
	}
}

// handleTimer handles a timer of a transaction that has no outcome yet.
func (p *process) handleTimer(timer core.Timer, t *state, out *core.Output) {
	switch {
	case p.me != coordinator:
		p.sendVote(timer.Tx, t, out)
	case timer.Kind == core.TimerTakeOver: // a vote has timed out
		p.decide(core.Aborted, timer.Tx, t, out)
	default:
		p.askForVotes(timer.Tx, t, out)
	}
}

// database returns the database behind this resource manager.
func (p *process) database() core.Role { return core.Role{Kind: core.Resource, ID: p.me.ID} }

// tell sends the outcome once the log is synced.
func (p *process) tell(to core.Role, tx core.TxID, t *state, out *core.Output) {
	p.send(&out.Gated, core.OutcomeMsg(t.outcome), to, tx, t)
}

// send appends a message to out.Send, which leaves immediately, or to out.Gated, which leaves once
// all earlier records are durable.
func (p *process) send(
	where *[]core.Message, m core.MsgType, to core.Role, tx core.TxID, t *state,
) *core.Message {
	return core.PutMessage(where, m, p.me, to, tx, t.members)
}
