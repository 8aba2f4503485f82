// Package cornus is an example of a protocol with custom message types. It implements Cornus (Guo
// et al., "Cornus: Atomic Commit for a Cloud DBMS with Storage Disaggregation", VLDB 2022).
//
// Every participant has a log in shared storage, and votes with compare-and-swap: the storage
// writes the vote only if the log is empty, and returns the log's content. A process that times out
// writes an abort into every empty log, and so learns all the votes. A coordinator failure
// therefore blocks no participant.
//
// Participants are resource managers (rm1, rm2), coordinators are leaders (ldr1), and the storage
// is the acceptor acc1. The storage may crash and restart with its logs. It never crashes
// permanently, because the simulator keeps a majority of the acceptors alive and there is only one.
package cornus

import (
	"fmt"

	"paxoscommit/core"
)

var (
	msgLogOnce = core.Own[core.MsgType]("Log-once") // to acc1: write this vote if the log is empty
	msgLogged  = core.Own[core.MsgType]("Logged")   // from acc1: this vote is in the log
	recordLogs = core.Own[core.RecordType]("Logs")  // acc1: the votes in all logs
	timerDoubt = core.Own[core.TimerKind]("Doubt")  // a participant's timeout for the outcome
	storage    = core.Role{Kind: core.Acceptor, ID: 1}
	first      = core.Role{Kind: core.Leader, ID: 1} // the coordinator that participants contact
)

// Protocol implements core.Protocol.
type Protocol struct{}

// Name returns the name of the protocol in schedules.
func (Protocol) Name() string { return "cornus" }

// Options returns the names of the protocol's options. It has none.
func (Protocol) Options() []string { return nil }

// Limits returns the minimum and maximum number of each role.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Acceptors: 1, Leaders: 1}, core.Sizes{RMs: 8, Acceptors: 1, Leaders: 2}
}

// Validate accepts layouts within the limits in which every role has a node of its own.
func (p Protocol) Validate(l *core.Layout) error {
	if l.Nodes != l.Roles() {
		return fmt.Errorf("cornus: %d roles on %d nodes", l.Roles(), l.Nodes)
	}
	return l.Suits(p)
}

// New returns a process without a role. Reset assigns one.
func (Protocol) New() core.Machine { return &process{} }

// process is a participant, a coordinator or the storage.
type process struct {
	me  core.Role
	txs core.Table[state]
}

// state is what a process knows about one transaction.
type state struct {
	members core.Set   // the participants
	votes   core.Votes // in the logs, as far as the process knows; the storage knows all
	outcome core.Value
	client  core.Role // the client that sent its request here
	asked   bool      // participant: it has asked its database to prepare
}

// Reset initializes p for a node with an empty log.
func (p *process) Reset(l *core.Layout, node core.NodeID) {
	p.txs.Clear()
	for _, r := range l.AppendRoles(nil) {
		if l.NodeOf(r) == node {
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
		b = fmt.Appendf(tx.AppendKey(b), "%v", *t)
	}
	return b
}

// Step handles one input and appends its effects to out.
func (p *process) Step(in *core.Input, out *core.Output) error {
	switch in.Type {
	case core.InputMessage:
		m := &in.Msg
		if m.To != p.me {
			return fmt.Errorf("cornus: %v: %w", m, core.ErrMisrouted)
		}
		t := p.txs.Put(m.Tx)
		t.members = m.Members
		if p.me == storage {
			p.store(m, t, out)
		} else {
			p.handle(m, t, out)
		}
	case core.InputTimer:
		if t := p.txs.Get(in.Timer.Tx); t != nil && t.outcome == core.NoValue {
			p.terminate(in.Timer.Tx, t, out)
		}
	case core.InputRecord: // log replay after a restart
		t := p.txs.Put(in.Rec.Tx)
		t.members = in.Rec.Members
		switch in.Rec.Type {
		case recordLogs:
			t.votes = in.Rec.Votes
		case core.RecordOutcome:
			t.outcome = in.Rec.Val
		default:
		}
	default: // after a restart, recovery starts from the databases' prepared transactions
	}
	return nil
}

// store implements compare-and-swap: it writes a vote into an empty log, and returns the log's
// content.
func (p *process) store(m *core.Message, t *state, out *core.Output) {
	rm := m.Votes.Instances().First()
	if t.votes.Of(rm) == core.NoValue {
		t.votes = t.votes.Union(m.Votes)
		out.Write(recordLogs, p.me, m.Tx, t.members).Votes = t.votes
	}
	p.send(&out.Gated, msgLogged, m.From, m.Tx, t).Votes = core.VoteOf(rm, t.votes.Of(rm))
}

// handle handles a message to a participant or a coordinator.
func (p *process) handle(m *core.Message, t *state, out *core.Output) {
	if m.From.Kind == core.Client {
		t.client = m.From
	}
	asks := m.Type == core.MsgRequest || m.Type == core.MsgQuery
	votes := m.Type == core.MsgVote || m.Type == core.MsgFound // from the database
	switch {
	case t.outcome != core.NoValue:
		if asks || votes {
			p.send(&out.Gated, core.OutcomeMsg(t.outcome), m.From, m.Tx, t)
		}
	case m.Type == core.MsgQuery: // the client has timed out
		p.terminate(m.Tx, t, out)
	case asks && p.me.Kind == core.RM:
		p.send(&out.Send, core.MsgRequest, first, m.Tx, t)
	case asks:
		p.sendAll(core.MsgPrepare, m.Tx, t, out)
	case m.Type == core.MsgPrepare && !t.asked:
		t.asked = true
		p.send(&out.Send, core.MsgPrepare, p.database(), m.Tx, t)
	case votes:
		if m.Val == core.Prepared { // only the checkers need this record
			out.Write(core.RecordVote, p.me, m.Tx, t.members).Val = core.Prepared
		}
		p.send(&out.Gated, msgLogOnce, storage, m.Tx, t).Votes = core.VoteOf(p.me.ID, m.Val)
		p.wait(&out.Arm, m.Tx)
	case m.Type == msgLogged:
		t.votes = t.votes.Union(m.Votes)
		if p.me.Kind == core.RM && m.Votes.Instances().Has(p.me.ID) {
			p.send(&out.Send, msgLogged, first, m.Tx, t).Votes = m.Votes
		}
		if v := t.votes.Outcome(t.members); v != core.NoValue {
			p.learn(v, m.Tx, t, out)
		}
	case m.Type == core.MsgCommit:
		p.learn(core.Committed, m.Tx, t, out)
	case m.Type == core.MsgAbort:
		p.learn(core.Aborted, m.Tx, t, out)
	}
}

// terminate runs the termination protocol: it writes an abort into every empty log, which also
// reads all the votes.
func (p *process) terminate(tx core.TxID, t *state, out *core.Output) {
	for s := t.members; s != 0; s &= s - 1 {
		p.send(&out.Send, msgLogOnce, storage, tx, t).Votes = core.VoteOf(s.First(), core.Aborted)
	}
	if p.me.Kind == core.RM {
		p.wait(&out.Arm, tx)
	}
}

// wait arms or disarms the timer of a participant that waits for the outcome.
func (p *process) wait(where *[]core.Timer, tx core.TxID) {
	core.PutTimer(where, timerDoubt, p.me, tx, core.Await{Kind: core.Leader, IDs: core.SetOf(1)})
}

// learn records the outcome and forwards it to those that wait for it.
func (p *process) learn(v core.Value, tx core.TxID, t *state, out *core.Output) {
	t.outcome = v
	if p.me.Kind == core.RM {
		out.Write(core.RecordOutcome, p.me, tx, t.members).Val = v
		out.Decide(v, p.me, tx, t.members)
		p.send(&out.Gated, core.OutcomeMsg(v), p.database(), tx, t)
		p.wait(&out.Disarm, tx)
	} else {
		p.sendAll(core.OutcomeMsg(v), tx, t, out)
	}
	if t.client.ID != 0 {
		p.send(&out.Gated, core.OutcomeMsg(v), t.client, tx, t)
	}
}

// database returns the database behind this participant.
func (p *process) database() core.Role { return core.Role{Kind: core.Resource, ID: p.me.ID} }

// sendAll sends a message to every participant.
func (p *process) sendAll(m core.MsgType, tx core.TxID, t *state, out *core.Output) {
	for s := t.members; s != 0; s &= s - 1 {
		p.send(&out.Gated, m, core.Role{Kind: core.RM, ID: s.First()}, tx, t)
	}
}

// send appends a message to out.Send, which leaves immediately, or to out.Gated, which leaves once
// all earlier records are durable.
func (p *process) send(
	where *[]core.Message, m core.MsgType, to core.Role, tx core.TxID, t *state,
) *core.Message {
	return core.PutMessage(where, m, p.me, to, tx, t.members)
}
