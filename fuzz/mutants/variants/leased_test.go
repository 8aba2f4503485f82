package variants

import (
	"cmp"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// leased is two-phase commit with a primary and a standby coordinator. A store holds their lease
// and the decisions, and fences a former primary by the lease's epoch. Each renewal restarts the
// expiry, at the store and at the primary.
type leased struct {
	protocol.Defaults

	// Correct variants.
	recovers    int  // beats for which a new primary serves nobody
	resumes     bool // the store announces its decisions again when the lease changes hands
	awaitsNone  bool // the expiry has an empty core.Await
	renewsEvery int  // beats

	// Bugs.
	anyoneRenews    bool // the standby's polls extend the primary's lease
	forgetsExpiry   bool // the store does not arm the expiry after a restart
	overwrites      bool // the store lets a new primary decide again
	renewsButIdles  bool // after its own expiry, a primary renews its lease and serves nobody
	renewsButAborts bool // as renewsButIdles, but it lets each transaction time out
	stopsRenewing   bool // after its own expiry, a coordinator never asks for the lease again
}

func (leased) Name() string { return "lease" }

func (leased) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Leaders: 2, TMs: 1}, core.Sizes{RMs: 3, Leaders: 2, TMs: 1}
}

func (p leased) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &decisionRow{}, Shared: &leaseStore{leased: p}},
		protocol.RoleConfig{Kind: core.Leader, PerTx: &leasedTxn{}, Shared: &leaseHolder{leased: p}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &leasedRM{}})
}

func (p leased) restartExpiry(tx *protocol.Tx, kind core.RoleKind, id uint8) {
	await := core.Await{Kind: kind, IDs: core.SetOf(id)}
	if p.awaitsNone {
		await = core.Await{}
	}
	tx.Arm(core.TimerTakeOver, await)
}

type lease struct {
	owner uint8 // 0 once it has expired
	epoch uint32
}

var (
	msgLease    = protocol.Message[lease]{Type: core.Own[core.MsgType]("Lease")}
	msgDecide   = core.Own[core.MsgType]("Decide") // Low is the epoch
	recordLease = protocol.Record[lease]{Type: core.Own[core.RecordType]("Lease")}
	storeRole   = core.Role{Kind: core.TM, ID: 1}
)

// leaseStore is the shared state of the store. Each heartbeat asks it for the lease.
type leaseStore struct {
	leased
	lease
}

func (s *leaseStore) OnMessage(tx *protocol.Tx, m core.Message) {
	if s.owner == 0 {
		s.lease = lease{m.From.ID, s.epoch + 1}
		tx.Log(recordLease.With(s.lease))
		for t := range tx.Transactions() {
			if v := t.State().(*decisionRow).outcome; v != core.NoValue && s.resumes {
				t.Broadcast(core.RM, t.Members(), core.Message{Type: core.OutcomeMsg(v)})
			}
		}
	}
	if s.owner == m.From.ID || s.anyoneRenews {
		s.restartExpiry(tx, core.Leader, s.owner)
	}
	tx.Send(m.From, msgLease.With(s.lease))
}

func (s *leaseStore) OnTimer(*protocol.Tx, core.TimerKind)   { s.owner = 0 }
func (s *leaseStore) OnRecord(_ *protocol.Tx, r core.Record) { s.lease = recordLease.Body(r) }

func (s *leaseStore) OnRestart(tx *protocol.Tx) {
	if s.owner != 0 && !s.forgetsExpiry {
		s.restartExpiry(tx, core.Leader, s.owner)
	}
}

// decisionRow is the store's state of a transaction.
type decisionRow struct{ outcome core.Value }

func (r *decisionRow) OnMessage(tx *protocol.Tx, m core.Message) {
	s := tx.Shared().State().(*leaseStore)
	isHolder := m.Type == msgDecide && s.lease == lease{m.From.ID, m.Low}
	if isHolder && (r.outcome == core.NoValue || s.overwrites) {
		r.outcome = m.Val
		tx.Log(core.Record{Type: core.RecordOutcome, Val: m.Val})
	}
	if r.outcome != core.NoValue {
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(r.outcome)})
	}
}

func (*decisionRow) OnTimer(*protocol.Tx, core.TimerKind)       {}
func (r *decisionRow) OnRecord(_ *protocol.Tx, rec core.Record) { r.outcome = rec.Val }

// leaseHolder is the shared state of a coordinator.
type leaseHolder struct {
	leased
	started, leads bool
	epoch          uint32
	hasExpired     bool // in this epoch, by its own timer
	wait, beats    int
}

func (h *leaseHolder) OnRestart(tx *protocol.Tx) {
	if !h.started {
		h.started = true
		h.OnTimer(tx, timerBeat)
	}
}

func (h *leaseHolder) OnMessage(tx *protocol.Tx, m core.Message) {
	l := msgLease.Body(m)
	if l.epoch > h.epoch {
		h.stepDown(tx)
		h.epoch = l.epoch
		h.wait = h.recovers
		h.hasExpired = false
	}
	isIdle := h.hasExpired && h.renewsButIdles
	if l == (lease{tx.Self().ID, h.epoch}) && !isIdle {
		h.leads = true
		h.restartExpiry(tx, storeRole.Kind, storeRole.ID)
	}
}

func (h *leaseHolder) stepDown(tx *protocol.Tx) {
	h.leads = false
	tx.Disarm(core.TimerTakeOver)
	for t := range tx.Transactions() {
		t.Forget()
	}
}

func (h *leaseHolder) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == core.TimerTakeOver {
		h.hasExpired = true
		h.stepDown(tx)
		if h.stopsRenewing {
			tx.Disarm(timerBeat)
		}
		return
	}
	if h.leads && h.wait > 0 {
		h.wait--
	}
	if h.beats == 0 {
		tx.Send(storeRole, core.Message{Type: msgBeat})
	}
	h.beats = (h.beats + 1) % cmp.Or(h.renewsEvery, 1)
	tx.Arm(timerBeat, core.Await{})
}

func (*leaseHolder) OnRecord(*protocol.Tx, core.Record) {}

// leasedTxn is the primary's state of a transaction.
type leasedTxn struct {
	votes    core.Votes
	proposed core.Value
	answer   core.MsgType // of the store
}

func (c *leasedTxn) OnMessage(tx *protocol.Tx, m core.Message) {
	h := tx.Shared().State().(*leaseHolder)
	h.OnRestart(tx.Shared())
	switch {
	case m.From == storeRole:
		c.answer = m.Type
		tx.Broadcast(core.RM, tx.Members(), m)
		tx.Disarm(core.TimerTakeOver)
	case c.answer != core.NoMsg:
		tx.Send(m.From, core.Message{Type: c.answer})
	case !h.leads || h.wait > 0:
		tx.Forget()
	case c.proposed != core.NoValue:
		c.propose(tx, c.proposed)
	case h.hasExpired && h.renewsButAborts:
		arm(tx, core.TimerTakeOver)
	case m.Type == core.MsgVote:
		arm(tx, core.TimerTakeOver)
		c.votes = c.votes.Union(core.VoteOf(m.From.ID, m.Val))
		if outcome := c.votes.Outcome(tx.Members()); outcome != core.NoValue {
			c.propose(tx, outcome)
		}
	default:
		arm(tx, core.TimerTakeOver)
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
	}
}

func (c *leasedTxn) OnTimer(tx *protocol.Tx, _ core.TimerKind) { c.propose(tx, core.Aborted) }
func (*leasedTxn) OnRecord(*protocol.Tx, core.Record)          {}

func (c *leasedTxn) propose(tx *protocol.Tx, outcome core.Value) {
	c.proposed = outcome
	tx.Disarm(core.TimerTakeOver)
	epoch := tx.Shared().State().(*leaseHolder).epoch
	tx.Send(storeRole, core.Message{Type: msgDecide, Val: outcome, Low: epoch})
}

// leasedRM is a participant that sends to both coordinators.
type leasedRM struct {
	asked bool
	vote  core.Value
}

func (p *leasedRM) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest:
		tx.Broadcast(core.Leader, core.FullSet(2), m)
	case core.MsgPrepare:
		if !p.asked {
			p.asked = true
			tx.Send(tx.Database(), m)
		}
	case core.MsgVote, core.MsgFound:
		p.vote = m.Val
		p.OnTimer(tx, core.TimerRetry)
	case core.MsgCommit, core.MsgAbort:
		tx.Send(tx.Database(), m)
		tx.Send(client(tx), m)
		tx.Disarm(core.TimerRetry)
	default:
	}
}

func (p *leasedRM) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	tx.Broadcast(core.Leader, core.FullSet(2), core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{})
}

func (*leasedRM) OnRecord(*protocol.Tx, core.Record) {}
