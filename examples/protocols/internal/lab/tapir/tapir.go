// Package tapir is a simplified model of TAPIR's commit protocol, for tests of OwnConventions.
//
// Each shard has 2f+1 replicas, which vote independently. The coordinator takes a shard's vote from
// a fast quorum of equal replies, or finalizes one at a majority. A backup coordinator recovers in
// a higher view. The bugs say nothing about the real system.
package tapir

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// A Bug is a deliberate fault. The zero value means none.
type Bug uint8

// The bugs.
const (
	NoBug         Bug = iota
	SmallConfirm      // the quorum of confirmations is one too small
	AnyView           // a confirmation of an earlier view counts
	IgnoreAbstain     // a shard whose slow path aborts counts as prepared
	MajorityFast      // a majority counts as a fast quorum
	FastThree         // the fast quorum is three, which is wrong only for five replicas
	AllButOne         // the fast quorum is all but one, which is wrong only for three
	OnlyView          // a restarted replica takes part with its view, but without its results
)

// Protocol implements core.Protocol.
type Protocol struct {
	protocol.Defaults
	OwnConventions bool
	Bug            Bug
}

// Name returns the name of the protocol in schedules.
func (Protocol) Name() string { return "lab-tapir" }

// Limits returns the minimum and maximum number of each role.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Leaders: 2, Replicas: 3},
		core.Sizes{RMs: maxShards, Leaders: 3, Replicas: 5}
}

// Assumptions permits only a single point of failure: the first coordinator.
func (p Protocol) Assumptions() core.Assumptions {
	return core.Assumptions{
		OwnConventions: p.OwnConventions,
		Forbids:        core.ConcurrentAborts | core.OrderAborts | core.EndlessTimers,
	}
}

// New returns the state machine of a node.
func (p Protocol) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.RM, PerTx: &replica{bug: p.Bug}},
		protocol.RoleConfig{Kind: core.Leader, PerTx: &coordinator{bug: p.Bug}})
}

const (
	maxShards = 3
	firstView = 1 // belongs to ldr1, and needs no view change
)

// entry is what a replica keeps durably.
type entry struct {
	view      core.Ballot // promised
	tentative core.Value  // its own reply
	finalView core.Ballot
	final     core.Value
}

var (
	msgFinalize = core.Own[core.MsgType]("Finalize")
	msgConfirm  = core.Own[core.MsgType]("Confirm")
	msgChange   = core.Own[core.MsgType]("Change")
	msgChanged  = protocol.Message[entry]{Type: core.Own[core.MsgType]("Changed")}
	recordEntry = protocol.Record[entry]{Type: core.Own[core.RecordType]("Entry")}
	timerSlow   = core.Own[core.TimerKind]("Slow")

	first = core.Role{Kind: core.Leader, ID: 1}
)

func replicas(tx *protocol.Tx) int { return tx.Layout().Replicas }
func majority(tx *protocol.Tx) int { return replicas(tx)/2 + 1 }

func (c *coordinator) fastQuorum(tx *protocol.Tx) int {
	switch c.bug {
	case MajorityFast:
		return majority(tx)
	case FastThree:
		return 3
	case AllButOne:
		return replicas(tx) - 1
	default:
		return (3*replicas(tx) + 3) / 4
	}
}

func toShard(tx *protocol.Tx, shard uint8, m core.Message) {
	for r := range core.FullSet(tx.Layout().Replicas).All() {
		tx.Send(core.Role{Kind: core.RM, ID: shard, Replica: r}, m)
	}
}

func toShards(tx *protocol.Tx, m core.Message) {
	for shard := range tx.Members().All() {
		toShard(tx, shard, m)
	}
}

type replica struct {
	bug     Bug
	entry   entry
	client  core.Role
	asked   bool
	outcome core.Value
	backup  uint8 // the coordinator to ask next, counted from 0
}

func (r *replica) OnMessage(tx *protocol.Tx, m core.Message) {
	if r.outcome != core.NoValue {
		r.afterOutcome(tx, m)
		return
	}
	switch m.Type {
	case core.MsgRequest:
		r.client = m.From
		tx.Send(first, core.Message{Type: core.MsgBeginCommit})
		r.watch(tx)
	case core.MsgPrepare:
		if r.entry.tentative != core.NoValue {
			r.reply(tx)
		} else if !r.asked && r.entry.view <= firstView {
			r.asked = true
			tx.Send(tx.Database(), m)
			tx.Arm(core.TimerTakeOver, core.Await{})
		}
	case core.MsgVote, core.MsgFound:
		r.vote(tx, m.Val)
	case msgFinalize:
		if r.admits(tx, m) {
			r.entry.finalView, r.entry.final = m.Bal, m.Val
			r.log(tx)
			tx.Send(m.From, core.Message{Type: msgConfirm, Bal: m.Bal})
		}
	case msgChange:
		if r.admits(tx, m) {
			r.log(tx)
			tx.Send(m.From, msgChanged.With(r.entry))
		}
	case core.MsgCommit:
		r.learn(tx, core.Committed)
	case core.MsgAbort:
		r.learn(tx, core.Aborted)
	default:
	}
}

func (r *replica) afterOutcome(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgVote, core.MsgFound:
		r.apply(tx)
	case core.MsgDone:
		tx.Disarm(core.TimerRetry)
	case core.MsgCommit, core.MsgAbort: // it knows the outcome already
	default:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(r.outcome)})
	}
}

func (r *replica) admits(tx *protocol.Tx, m core.Message) bool {
	if m.Bal < r.entry.view {
		tx.Send(m.From, core.Message{Type: core.MsgRejected, Bal: m.Bal, MBal: r.entry.view})
		return false
	}
	r.entry.view = m.Bal
	return true
}

// vote fixes this replica's reply in the fast round.
func (r *replica) vote(tx *protocol.Tx, v core.Value) {
	tx.Disarm(core.TimerTakeOver)
	r.watch(tx)
	if r.entry.tentative == core.NoValue && r.entry.view <= firstView {
		r.entry.tentative = v
		r.log(tx)
		r.reply(tx)
	}
}

func (r *replica) reply(tx *protocol.Tx) {
	tx.Send(first, core.Message{Type: core.MsgVote, Val: r.entry.tentative})
}

func (r *replica) log(tx *protocol.Tx) { tx.Log(recordEntry.With(r.entry)) }

func (r *replica) watch(tx *protocol.Tx) {
	tx.Arm(core.TimerRetry, core.Await{Kind: core.Leader, IDs: core.SetOf(r.backup + 1)})
}

func (r *replica) learn(tx *protocol.Tx, outcome core.Value) {
	r.outcome = outcome
	tx.Disarm(core.TimerTakeOver)
	tx.Send(r.client, core.Message{Type: core.OutcomeMsg(outcome)})
	r.apply(tx)
}

func (r *replica) apply(tx *protocol.Tx) {
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(r.outcome)})
	tx.Arm(core.TimerRetry, core.Await{})
}

func (r *replica) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	switch {
	case r.outcome != core.NoValue:
		r.apply(tx)
	case kind == core.TimerTakeOver: // the database is silent, so abstain
		r.vote(tx, core.Aborted)
	default:
		r.backup = (r.backup + 1) % uint8(tx.Layout().Leaders)
		tx.Send(core.Role{Kind: core.Leader, ID: r.backup + 1}, core.Message{Type: core.MsgQuery})
		r.watch(tx)
	}
}

func (r *replica) OnRecord(_ *protocol.Tx, rec core.Record) {
	r.entry = recordEntry.Body(rec)
	if r.bug == OnlyView {
		r.entry = entry{view: r.entry.view}
	}
}

func (r *replica) OnRestart(tx *protocol.Tx) { r.watch(tx) }

// round is the coordinator's state for one shard in one view.
type round struct {
	heard, ok core.Set
	finalView core.Ballot
	final     core.Value
	proposal  core.Value
	confirmed core.Set
}

type coordinator struct {
	bug      Bug
	clients  []core.Role
	watching bool
	leading  bool // view was begun since the last restart
	view     core.Ballot
	highest  core.Ballot
	rounds   [maxShards]round
	results  core.Votes
	outcome  core.Value
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	if c.outcome != core.NoValue {
		if m.Type == core.MsgBeginCommit || m.Type == core.MsgQuery {
			tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
		}
		return
	}
	switch m.Type {
	case core.MsgBeginCommit:
		if c.view == 0 {
			c.begin(tx, firstView)
			toShards(tx, core.Message{Type: core.MsgPrepare})
		}
		c.watch(tx)
	case core.MsgQuery:
		if m.From.Kind == core.Client && !slices.Contains(c.clients, m.From) {
			c.clients = append(c.clients, m.From)
		}
		c.watch(tx)
	case core.MsgVote:
		c.onReply(tx, m)
	case msgChanged.Type:
		c.onChanged(tx, m)
	case msgConfirm:
		c.onConfirm(tx, m)
	case core.MsgRejected:
		c.highest = max(c.highest, m.MBal)
	case core.MsgCommit:
		c.decide(tx, core.Committed)
	case core.MsgAbort:
		c.decide(tx, core.Aborted)
	default:
	}
}

func (c *coordinator) begin(tx *protocol.Tx, view core.Ballot) {
	c.view, c.leading, c.rounds = view, true, [maxShards]round{}
	tx.Log(core.Record{Type: core.RecordBallot, Bal: view})
}

func (c *coordinator) watch(tx *protocol.Tx) {
	if !c.watching {
		c.watching = true
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	}
}

func (c *coordinator) onConfirm(tx *protocol.Tx, m core.Message) {
	shard, from := m.From.ID, m.From.Replica
	s := &c.rounds[shard-1]
	if s.proposal == core.NoValue || (m.Bal != c.view && c.bug != AnyView) {
		return
	}
	s.confirmed = s.confirmed.With(from)
	quorum := majority(tx)
	if c.bug == SmallConfirm {
		quorum--
	}
	switch {
	case s.confirmed.Len() < quorum: // it waits for more
	case c.bug == IgnoreAbstain && c.view == firstView && s.ok != 0:
		c.settle(tx, shard, core.Prepared)
	default:
		c.settle(tx, shard, s.proposal)
	}
}

func (c *coordinator) onReply(tx *protocol.Tx, m core.Message) {
	shard, from := m.From.ID, m.From.Replica
	s := &c.rounds[shard-1]
	if !c.leading || c.view != firstView || s.proposal != core.NoValue {
		return
	}
	s.heard = s.heard.With(from)
	if m.Val == core.Prepared {
		s.ok = s.ok.With(from)
	}
	switch {
	case s.ok.Len() >= c.fastQuorum(tx):
		s.proposal = core.Prepared
		c.settle(tx, shard, core.Prepared)
	case s.heard.Len()-s.ok.Len() >= c.fastQuorum(tx):
		s.proposal = core.Aborted
		c.settle(tx, shard, core.Aborted)
	case s.heard.Len() == replicas(tx):
		c.slowPath(tx, shard)
	case s.heard.Len() >= majority(tx):
		tx.Arm(timerSlow, core.Await{})
	}
}

// slowPath is TAPIR's decide function: a majority of OK replies prepares, and anything else aborts.
func (c *coordinator) slowPath(tx *protocol.Tx, shard uint8) {
	switch s := &c.rounds[shard-1]; {
	case s.proposal != core.NoValue || s.heard.Len() < majority(tx): // done, or too early
	case s.ok.Len() >= majority(tx):
		c.finalize(tx, shard, core.Prepared)
	default:
		c.finalize(tx, shard, core.Aborted)
	}
}

func (c *coordinator) onChanged(tx *protocol.Tx, m core.Message) {
	shard, from := m.From.ID, m.From.Replica
	s, e := &c.rounds[shard-1], msgChanged.Body(m)
	if !c.leading || e.view != c.view || s.proposal != core.NoValue {
		return
	}
	s.heard = s.heard.With(from)
	if e.tentative == core.Prepared {
		s.ok = s.ok.With(from)
	}
	if e.finalView > s.finalView {
		s.finalView, s.final = e.finalView, e.final
	}
	switch silent := replicas(tx) - s.heard.Len(); {
	case s.heard.Len() < majority(tx): // it waits for more
	case s.final != core.NoValue:
		c.finalize(tx, shard, s.final)
	case s.ok.Len()+silent >= c.fastQuorum(tx): // the fast path may have prepared
		c.finalize(tx, shard, core.Prepared)
	default:
		c.finalize(tx, shard, core.Aborted)
	}
}

func (c *coordinator) finalize(tx *protocol.Tx, shard uint8, v core.Value) {
	c.rounds[shard-1].proposal = v
	toShard(tx, shard, core.Message{Type: msgFinalize, Bal: c.view, Val: v})
}

func (c *coordinator) settle(tx *protocol.Tx, shard uint8, v core.Value) {
	c.results = c.results.Union(core.VoteOf(shard, v))
	if outcome := c.results.Outcome(tx.Members()); outcome != core.NoValue {
		c.decide(tx, outcome)
	}
}

func (c *coordinator) decide(tx *protocol.Tx, outcome core.Value) {
	c.outcome = outcome
	tx.Learn(outcome)
	tx.Disarm(core.TimerTakeOver)
	tx.Disarm(timerSlow)
	m := core.Message{Type: core.OutcomeMsg(outcome)}
	toShards(tx, m)
	for _, client := range c.clients {
		tx.Send(client, m)
	}
}

func (c *coordinator) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == timerSlow {
		for shard := range tx.Members().All() {
			c.slowPath(tx, shard)
		}
		return
	}
	tx.Disarm(timerSlow)
	c.begin(tx, tx.Layout().NextBallot(tx.Self().ID, max(c.view, c.highest, firstView)))
	toShards(tx, core.Message{Type: msgChange, Bal: c.view})
	tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
}

func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.view = r.Bal }
