package compat

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// scanning is the protocol of the stored schedules with a heartbeat, so its behavior must not
// change. It is two-phase commit in which every message arms the coordinator's scan. The scan
// aborts undecided transactions, and repeats unacknowledged outcomes. Participants send heartbeats.
type scanning struct {
	protocol.Defaults
	awaits  bool // the timer of the scan awaits rm1, as that of a failure detector would
	watches bool // the coordinator answers heartbeats, and a participant may suspect it

	// Bugs.
	ignoresAcks     bool
	neverAborts     bool
	suspectsForever bool
}

var (
	msgAck    = core.Own[core.MsgType]("Ack")
	msgBeat   = core.Own[core.MsgType]("Beat")
	timerBeat = core.Own[core.TimerKind]("Beat")
	tm        = core.Role{Kind: core.TM, ID: 1}
)

func (scanning) Name() string { return "scanning" }

func (scanning) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 3, TMs: 1}
}

func (p scanning) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &coordinator{}, Shared: &scanner{p}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &participant{}, Shared: &heart{scanning: p}})
}

type coordinator struct {
	votes   core.Votes
	outcome core.Value
	acked   core.Set
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	s := tx.Shared().State().(*scanner)
	s.arm(tx.Shared())
	switch {
	case m.Type == msgAck:
		if !s.ignoresAcks {
			c.acked |= core.SetOf(m.From.ID)
		}
	case c.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	case m.Type == core.MsgVote:
		c.votes = c.votes.Union(core.VoteOf(m.From.ID, m.Val))
		if outcome := c.votes.Outcome(tx.Members()); outcome != core.NoValue {
			c.decide(tx, outcome)
		}
	default:
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
	}
}

func (c *coordinator) decide(tx *protocol.Tx, outcome core.Value) {
	c.outcome = outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.OutcomeMsg(outcome)})
}

func (*coordinator) OnTimer(*protocol.Tx, core.TimerKind)     {}
func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.outcome = r.Val }

// scanner is the shared state of the coordinator.
type scanner struct{ scanning }

func (s *scanner) arm(tx *protocol.Tx) {
	var await core.Await
	if s.awaits {
		await = core.Await{Kind: core.RM, IDs: core.SetOf(1)}
	}
	tx.Arm(core.TimerTakeOver, await)
}

func (s *scanner) OnMessage(tx *protocol.Tx, m core.Message) {
	s.arm(tx)
	if s.watches {
		tx.Send(m.From, m)
	}
}

func (s *scanner) OnTimer(shared *protocol.Tx, _ core.TimerKind) {
	s.arm(shared)
	for tx := range shared.Transactions() {
		c := tx.State().(*coordinator)
		if c.outcome != core.NoValue {
			tx.Broadcast(core.RM, tx.Members()&^c.acked, core.Message{Type: core.OutcomeMsg(c.outcome)})
		} else if !s.neverAborts {
			c.decide(tx, core.Aborted)
		}
	}
}

func (*scanner) OnRecord(*protocol.Tx, core.Record) {}

type participant struct {
	client core.Role
	asked  bool
	vote   core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	tx.Shared().Arm(timerBeat, core.Await{})
	switch m.Type {
	case core.MsgRequest:
		p.client = m.From
		tx.Send(tm, m)
	case core.MsgPrepare:
		if !p.asked && !tx.Shared().State().(*heart).suspects {
			p.asked = true
			tx.Send(tx.Database(), m)
		}
	case core.MsgVote, core.MsgFound:
		p.vote = m.Val
		p.OnTimer(tx, core.TimerRetry)
	case core.MsgCommit, core.MsgAbort:
		tx.Send(tx.Database(), m)
		tx.Send(p.client, m)
		tx.Send(tm, core.Message{Type: msgAck})
		tx.Disarm(core.TimerRetry)
	default:
	}
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	tx.Send(tm, core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{})
}

func (*participant) OnRecord(*protocol.Tx, core.Record) {}

// heart is the shared state of a participant.
type heart struct {
	scanning
	suspects bool
}

func (h *heart) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == core.TimerTakeOver {
		h.suspects = true
		return
	}
	tx.Send(tm, core.Message{Type: msgBeat})
	tx.Arm(timerBeat, core.Await{})
}

func (h *heart) OnMessage(tx *protocol.Tx, _ core.Message) {
	h.suspects = h.suspects && h.suspectsForever
	tx.Arm(core.TimerTakeOver, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

func (*heart) OnRestart(tx *protocol.Tx)          { tx.Arm(timerBeat, core.Await{}) }
func (*heart) OnRecord(*protocol.Tx, core.Record) {}
