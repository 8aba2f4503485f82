package explore_test

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"paxoscommit/core"
	"paxoscommit/harness/explore"
	"paxoscommit/protocol"
)

// This file generates small protocols of package protocol. They are small enough for an unreduced
// search with four participants or three acceptors, where symmetry matters.

// A bug is a way in which a handler deviates. Most leave the messages unchanged.
type bug string

const (
	noBug         bug = "none"
	ignoresVote   bug = "the decider ignores the vote of A"
	countsTwice   bug = "the decider counts A twice"
	learnsByOrder bug = "the decider learns an abort if A is first and B is second"
	skipsLog      bug = "tm1 logs no commit if A is last"
	logsCommit    bug = "tm1 logs a commit if A refuses"
	sendsEarly    bug = "tm1 does not wait for its log if A is last"
	repliesEarly  bug = "tm1 does not wait for its log to answer A again"
	waitsForever  bug = "tm1 never gives up on A"
	learnsOnVote  bug = "participant A learns a commit when it votes"
	logsAbort     bug = "participant A logs an abort for a commit"
	reportsAlone  bug = "only participant A reports its outcome, which is correct"
	wrongBallot   bug = "acceptor Who logs another ballot"
	wrongValue    bug = "acceptor Who logs that A refused"
	wrongInstance bug = "acceptor Who logs the vote of A for B, and that of B for A"
	omitsVote     bug = "acceptor Who does not log the vote of A"
	forgetsVote   bug = "acceptor Who does not recover the vote of A"
	learnsOnWrite bug = "acceptor Who learns the commit before its record is durable, if A is last"
	logsInReverse bug = "acceptor Who logs the commit before the votes, if A is last"
)

// A deviation is a bug and the roles that it concerns.
type deviation struct {
	Bug       bug
	Who, A, B uint8
}

func (d deviation) is(b bug, id uint8) bool { return d.Bug == b && d.A == id }

// handlers is two-phase commit, or Paxos Commit with only ballot 0 if it has acceptors.
type handlers struct {
	protocol.Defaults
	deviation
	hasAcceptors   bool
	presumesCommit bool // see presumingCoordinator
}

// drawHandlers returns a protocol of this file with one of its bugs.
func drawHandlers(r *rand.Rand) sample {
	p, z := handlers{hasAcceptors: r.IntN(2) == 0}, explore.Size{}
	if p.hasAcceptors {
		z = pick(r, explore.Size{RMs: 1, Acceptors: 3}, explore.Size{RMs: 1, Acceptors: 3},
			explore.Size{RMs: 2, Acceptors: 3}, explore.Size{RMs: 2, Acceptors: 1},
			explore.Size{RMs: 3, Acceptors: 1}, explore.Size{RMs: 4, Acceptors: 1})
		z.Leaders = 1
		p.Who = uint8(1 + r.IntN(z.Acceptors))
		p.Bug = pick(r, noBug, ignoresVote, countsTwice, learnsByOrder, reportsAlone, wrongBallot,
			wrongValue, wrongInstance, omitsVote, forgetsVote, learnsOnWrite, logsInReverse)
	} else {
		z.RMs = pick(r, 3, 3, 3, 4)
		p.Bug = pick(r, noBug, ignoresVote, countsTwice, learnsByOrder, skipsLog, logsCommit,
			sendsEarly, repliesEarly, waitsForever, learnsOnVote, logsAbort, reportsAlone)
	}
	senders := z.RMs
	if z.Acceptors > 1 && (p.Bug == countsTwice || p.Bug == learnsByOrder) {
		senders = z.Acceptors
	}
	order := r.Perm(senders)
	p.A, p.B = uint8(order[0]+1), uint8(order[senders-1]+1)
	drawFaults(r, &z, p.Bug)

	s := sample{protocol: p, size: z, bug: string(p.Bug), where: fmt.Sprintf("%+v", p.deviation)}
	s.isCorrect = p.Bug == noBug || p.Bug == reportsAlone
	if !p.hasAcceptors && z.RMs == 3 && (p.Bug == waitsForever || r.IntN(6) == 0) {
		s.nonBlocking, s.isCorrect = true, false // nothing is retransmitted but votes
		if z.Deaths > 0 {                        // the death of tm1 would block in any case
			s.size.MayDie = core.KindsOf(core.RM)
		}
	}
	if r.IntN(8) == 0 {
		s.protocol, s.isCorrect = watched{p, uint8(1 + r.IntN(z.RMs)), z.RMs}, false
		s.bug = "an invariant watches one participant"
	}
	return s
}

// drawFaults adds up to two faults to a size, including the one that the bug needs.
func drawFaults(r *rand.Rand, z *explore.Size, b bug) {
	none := new(int)
	fault := pick(r, none, none, none, &z.Crashes, &z.Refusals, &z.Takeovers, &z.Timeouts, &z.Deaths)
	switch b {
	case forgetsVote:
		fault = &z.Crashes
	case logsCommit:
		fault = &z.Refusals
	case waitsForever:
		fault = &z.Deaths
	default:
	}
	*fault++
	if z.RMs+z.Acceptors < 5 && r.IntN(4) == 0 {
		*pick(r, &z.Crashes, &z.Refusals, &z.Deaths)++
	}
}

func (handlers) Name() string { return "handlers" }

func (s handlers) Limits() (least, most core.Sizes) {
	if !s.hasAcceptors {
		return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 4, TMs: 1}
	}
	return core.Sizes{RMs: 1, Acceptors: 1, Leaders: 1}, core.Sizes{RMs: 4, Acceptors: 3, Leaders: 1}
}

func (s handlers) New() core.Machine {
	if s.presumesCommit {
		return protocol.NewMachine(
			protocol.RoleConfig{Kind: core.RM, PerTx: &acknowledgingParticipant{deviation: s.deviation}},
			protocol.RoleConfig{Kind: core.TM, PerTx: &presumingCoordinator{deviation: s.deviation}})
	}
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.RM, PerTx: &participant{deviation: s.deviation}},
		protocol.RoleConfig{Kind: core.TM, PerTx: &coordinator{deviation: s.deviation}},
		protocol.RoleConfig{Kind: core.Acceptor, PerTx: &acceptor{deviation: s.deviation}},
		protocol.RoleConfig{Kind: core.Leader, PerTx: &leader{deviation: s.deviation}})
}

// watched adds an invariant that fails if one participant is the last to commit, unless it is A.
type watched struct {
	handlers
	last uint8
	rms  int
}

func (w watched) Invariant(machines []core.Machine) error {
	done := core.Set(0)
	for tx, p := range protocol.States[*participant](machines) {
		if p.outcome == core.Committed {
			done = done.With(tx.Self().ID)
		}
	}
	if w.last != w.A && done == core.FullSet(w.rms).Without(w.last) {
		return errors.New("the watched participant is last")
	}
	return nil
}

var (
	tm1     = core.Role{Kind: core.TM, ID: 1}
	leader1 = core.Role{Kind: core.Leader, ID: 1}
)

type participant struct {
	deviation
	client        core.Role
	asked         bool
	vote, outcome core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case m.From.Kind == core.Client && p.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(p.outcome)})
	case m.From.Kind == core.Client:
		p.client = m.From
		to := tm1
		if tx.Layout().Acceptors > 0 {
			to = leader1
		}
		tx.Send(to, core.Message{Type: core.MsgRequest})
	case p.outcome != core.NoValue: // the rest concerns an undecided transaction
	case m.Type == core.MsgPrepare && !p.asked:
		p.asked = true
		tx.Send(tx.Database(), m)
	case m.Type == core.MsgVote, m.Type == core.MsgFound:
		p.vote = m.Val
		p.OnTimer(tx, core.TimerRetry)
		if p.is(learnsOnVote, tx.Self().ID) {
			tx.Learn(core.Committed)
		}
	case m.Type == core.MsgCommit:
		p.apply(tx, core.Committed)
	case m.Type == core.MsgAbort:
		p.apply(tx, core.Aborted)
	}
}

func (p *participant) apply(tx *protocol.Tx, v core.Value) {
	p.outcome, p.asked, p.vote = v, false, core.NoValue
	tx.Disarm(core.TimerRetry)
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(v)})
	tx.Send(p.client, core.Message{Type: core.OutcomeMsg(v)})
	if p.is(logsAbort, tx.Self().ID) {
		tx.Log(core.Record{Type: core.RecordOutcome, Val: core.Aborted})
	}
	if p.is(reportsAlone, tx.Self().ID) {
		tx.Learn(v)
	}
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if n := tx.Layout().Acceptors; n > 0 {
		votes := core.VoteOf(tx.Self().ID, p.vote)
		tx.Broadcast(core.Acceptor, core.FullSet(n), core.Message{Type: core.MsgPhase2a, Votes: votes})
		return
	}
	tx.Send(tm1, core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

func (*participant) OnRecord(*protocol.Tx, core.Record) {}

type coordinator struct {
	deviation
	yes     core.Set
	outcome core.Value
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	from := m.From.ID
	switch {
	case c.outcome != core.NoValue && c.is(repliesEarly, from):
		tx.SendNow(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	case c.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	case m.Type != core.MsgVote: // a request, or the query of a client
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	case m.Val == core.Aborted:
		c.decide(tx, core.Aborted, from)
	case !c.yes.Has(from):
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
		c.yes = c.yes.With(from)
		c.misjudge(tx, c.yes, from, tx.Members().Len())
		if c.is(ignoresVote, c.A) && c.yes == tx.Members().Without(c.A) {
			tx.Log(core.Record{Type: core.RecordOutcome, Val: core.Committed})
		}
		if c.yes == tx.Members() {
			c.decide(tx, core.Committed, from)
		}
	}
}

// misjudge may learn a wrong outcome, when the sender from has just been added to yes.
func (d deviation) misjudge(tx *protocol.Tx, yes core.Set, from uint8, quorum int) {
	switch {
	case d.Bug == countsTwice && yes.Has(d.A) && yes.Len()+1 == quorum:
		tx.Learn(core.Committed)
	case d.Bug == learnsByOrder && from == d.B && yes == core.SetOf(d.A).With(d.B):
		tx.Learn(core.Aborted)
	}
}

func (c *coordinator) decide(tx *protocol.Tx, v core.Value, last uint8) {
	c.outcome, c.yes = v, 0
	switch {
	case c.is(logsCommit, last):
		tx.Log(core.Record{Type: core.RecordOutcome, Val: core.Committed})
	case !c.is(skipsLog, last):
		tx.Log(core.Record{Type: core.RecordOutcome, Val: v})
	}
	tx.Disarm(core.TimerTakeOver)
	send := tx.Send
	if c.is(sendsEarly, last) {
		send = tx.SendNow
	}
	for id := range tx.Members().All() {
		send(core.Role{Kind: core.RM, ID: id}, core.Message{Type: core.OutcomeMsg(v)})
	}
}

func (c *coordinator) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if c.Bug != waitsForever || c.yes != tx.Members().Without(c.A) {
		c.decide(tx, core.Aborted, 0)
	}
}

func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.outcome = r.Val }

type acceptor struct {
	deviation
	votes core.Votes
}

func (a *acceptor) bug(tx *protocol.Tx) bug {
	if tx.Self().ID != a.Who {
		return noBug
	}
	return a.Bug
}

func (a *acceptor) OnMessage(tx *protocol.Tx, m core.Message) {
	if a.votes.Union(m.Votes) == a.votes {
		return
	}
	a.votes = a.votes.Union(m.Votes)
	r := core.Record{Type: core.RecordAcceptor, Votes: a.votes}
	yes := &r.Votes.Prepared
	isLast := *yes == tx.Members() && m.From.ID == a.A
	switch b := a.bug(tx); {
	case b == wrongBallot:
		r.Bal, r.MBal = 1, 1
	case b == wrongValue && yes.Has(a.A):
		*yes, r.Votes.Aborted = yes.Without(a.A), r.Votes.Aborted.With(a.A)
	case b == wrongInstance && yes.Has(a.A) != yes.Has(a.B):
		*yes ^= core.SetOf(a.A).With(a.B)
	case b == omitsVote:
		*yes = yes.Without(a.A)
	case b == learnsOnWrite && isLast:
		tx.Learn(core.Committed)
	case b == logsInReverse && isLast:
		tx.Log(core.Record{Type: core.RecordOutcome, Val: core.Committed})
	}
	tx.Log(r)
	tx.Send(leader1, core.Message{Type: core.MsgPhase2b, Votes: a.votes})
}

func (*acceptor) OnTimer(*protocol.Tx, core.TimerKind) {}

func (a *acceptor) OnRecord(tx *protocol.Tx, r core.Record) {
	if r.Type == core.RecordAcceptor {
		a.votes = r.Votes
	}
	if a.bug(tx) == forgetsVote {
		a.votes.Prepared = a.votes.Prepared.Without(a.A)
	}
}

type leader struct {
	deviation
	yes     core.Set // the acceptors that have accepted prepared for every participant
	decided bool
}

func (l *leader) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case l.decided: // nothing is retransmitted
	case m.Type != core.MsgPhase2b:
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
	case m.Votes.Aborted != 0:
		l.decide(tx, core.Aborted)
	case l.Bug == ignoresVote && m.Votes.Prepared == tx.Members().Without(l.A):
		tx.Learn(core.Committed)
	case m.Votes.Prepared == tx.Members() && !l.yes.Has(m.From.ID):
		l.yes = l.yes.With(m.From.ID)
		l.misjudge(tx, l.yes, m.From.ID, tx.Layout().Majority())
		if l.yes.Len() == tx.Layout().Majority() {
			l.decide(tx, core.Committed)
		}
	}
}

func (l *leader) decide(tx *protocol.Tx, v core.Value) {
	l.decided, l.yes = true, 0
	tx.Learn(v)
	tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.OutcomeMsg(v)})
}

func (*leader) OnTimer(*protocol.Tx, core.TimerKind) {}
func (*leader) OnRecord(*protocol.Tx, core.Record)   {}
