// Package e3pc is the enhanced three-phase commit (E3PC) of Keidar and Dolev, a quorum protocol.
// The participants are the only processes. The lowest one coordinates attempt 1, and any of them
// may start a later attempt, which needs a majority of the transaction's participants.
//
// Comments name the bugs in the directory mutants, E01 to E11.
package e3pc

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"paxoscommit/core"
)

var (
	msgElect   = core.Own[core.MsgType]("Elect")
	msgReport  = core.Own[core.MsgType]("Report")
	msgAttempt = core.Own[core.MsgType]("Attempt") // pre-commit or pre-abort
	msgAck     = core.Own[core.MsgType]("Ack")
	recordSite = core.Own[core.RecordType]("Site")
)

// Protocol is E3PC.
type Protocol struct{}

// Name implements core.Protocol.
func (Protocol) Name() string { return "e3pc" }

// Options implements core.Protocol.
func (Protocol) Options() []string { return nil }

// Limits implements core.Protocol.
func (Protocol) Limits() (least, most core.Sizes) { return core.Sizes{RMs: 1}, core.Sizes{RMs: 5} }

// Validate requires a node for each participant.
func (p Protocol) Validate(l *core.Layout) error {
	if l.Nodes != l.Roles() {
		return fmt.Errorf("e3pc: %d roles on %d nodes", l.Roles(), l.Nodes)
	}
	return l.Suits(p)
}

// New implements core.Protocol.
func (Protocol) New() core.Machine { return &site{} }

// Quorate declares that a majority of the participants must survive.
func (Protocol) Quorate() []core.RoleKind { return []core.RoleKind{core.RM} }

// site is one participant.
type site struct {
	me    core.Role
	sites int
	txs   core.Table[state]
}

// state is what a site knows about one transaction.
type state struct {
	members          core.Set
	client           core.Role
	asked            bool
	vote, outcome    core.Value
	pre              core.Value  // Precommitted, or Aborted for pre-abort
	elected, attempt core.Ballot // Last_Elected and Last_Attempt
	coordination
}

// coordination is the volatile state of the attempt that a site coordinates.
type coordination struct {
	round, best    core.Ballot
	bestPre, tries core.Value
	heard, acks    core.Set
}

func (p *site) Reset(l *core.Layout, node core.NodeID) {
	p.txs.Clear()
	p.sites = l.RMs
	for _, r := range l.RolesOf(node) {
		if r.Kind == core.RM {
			p.me = r
		}
	}
}

func (p *site) CopyFrom(src core.Machine) {
	s := src.(*site)
	p.me, p.sites = s.me, s.sites
	p.txs.CopyFrom(&s.txs)
}

func (p *site) AppendKey(b []byte) []byte {
	for _, i := range p.txs.Sorted(nil) {
		tx, t := p.txs.At(int(i))
		b = strconv.AppendBool(tx.AppendKey(b), t.asked)
		for _, n := range [...]uint64{
			uint64(t.client.ID), uint64(t.vote), uint64(t.outcome), uint64(t.pre), uint64(t.elected),
			uint64(t.attempt), uint64(t.round), uint64(t.best), uint64(t.bestPre), uint64(t.tries),
			uint64(t.heard), uint64(t.acks), uint64(t.members),
		} {
			b = binary.AppendUvarint(b, n)
		}
	}
	return b
}

func (p *site) Step(in *core.Input, out *core.Output) error {
	switch in.Type {
	case core.InputMessage:
		t := p.txs.Put(in.Msg.Tx)
		t.members = in.Msg.Members
		step{p, t, in.Msg.Tx, out}.message(&in.Msg)
	case core.InputTimer:
		if t := p.txs.Get(in.Timer.Tx); t != nil && t.outcome == core.NoValue {
			step{p, t, in.Timer.Tx, out}.timeout()
		}
	case core.InputRecord:
		r := &in.Rec
		t := p.txs.Put(r.Tx)
		t.members = r.Members
		switch r.Type {
		case core.RecordVote:
			t.vote = r.Val
		case core.RecordOutcome:
			t.outcome = r.Val
		case recordSite:
			t.pre, t.attempt, t.elected = r.Val, r.Bal, r.MBal // E03, E11
		default:
		}
	case core.InputRestart:
		for _, i := range p.txs.Sorted(nil) {
			if tx, t := p.txs.At(int(i)); t.outcome == core.NoValue {
				step{p, t, tx, out}.arm() // E08
			}
		}
	default:
	}
	return nil
}

// step is one site working on one transaction.
type step struct {
	*site
	*state
	tx  core.TxID
	out *core.Output
}

func rm(id uint8) core.Role  { return core.Role{Kind: core.RM, ID: id} }
func (s step) db() core.Role { return core.Role{Kind: core.Resource, ID: s.me.ID} }

// send sends a message once the log is synced (E04, E05).
func (s step) send(t core.MsgType, to core.Role) *core.Message {
	return core.PutMessage(&s.out.Gated, t, s.me, to, s.tx, s.members)
}

func (s step) others(t core.MsgType, b core.Ballot, v core.Value) {
	for r := s.members.Without(s.me.ID); r != 0; r &= r - 1 {
		m := s.send(t, rm(r.First()))
		m.Bal, m.Val = b, v
	}
}

func (s step) arm() {
	await := core.Await{Kind: core.RM, IDs: s.members}
	core.PutTimer(&s.out.Arm, core.TimerTakeOver, s.me, s.tx, await)
}

func (s step) save() {
	r := s.out.Write(recordSite, s.me, s.tx, s.members)
	r.Val, r.Bal, r.MBal = s.pre, s.attempt, s.elected
}

func (s step) quorum(of core.Set) bool {
	return 2*of.Len() > s.members.Len() // E06
}

func (s step) message(m *core.Message) {
	if s.outcome != core.NoValue {
		if m.Type != core.MsgCommit && m.Type != core.MsgAbort && m.Type != core.MsgDone {
			s.send(core.OutcomeMsg(s.outcome), m.From)
		}
		return
	}
	switch m.Type {
	case core.MsgRequest:
		s.client = m.From
		s.others(core.MsgPrepare, 0, core.NoValue)
		fallthrough
	case core.MsgPrepare:
		if !s.asked && s.vote == core.NoValue {
			s.asked = true
			s.send(core.MsgPrepare, s.db())
			s.arm()
		}
	case core.MsgVote, core.MsgFound:
		if m.From.Kind == core.RM {
			s.countVote(m.From.ID)
		} else if s.vote == core.NoValue {
			s.voted(m.Val)
		}
	case msgElect:
		if s.vote == core.NoValue {
			s.voted(core.Aborted)
		} else if m.Bal >= s.elected { // E10
			if m.Bal != s.elected {
				s.elected = m.Bal
				s.save()
			}
			r := s.send(msgReport, m.From)
			r.MBal, r.Bal, r.Val = m.Bal, s.attempt, s.pre
		}
	case msgReport:
		if m.MBal == s.round { // E09
			s.countReport(m.From.ID, m.Bal, m.Val)
		}
	case msgAttempt:
		if s.vote != core.NoValue && m.Bal >= s.elected { // E02
			s.accept(m.Bal, m.Val)
			s.send(msgAck, m.From).Bal = m.Bal
		}
	case msgAck:
		if s.tries != core.NoValue && m.Bal == s.round {
			s.countAck(m.From.ID)
		}
	case core.MsgCommit:
		s.finish(core.Committed, false)
	case core.MsgAbort:
		s.finish(core.Aborted, false)
	default:
	}
}

func (s step) voted(v core.Value) {
	s.vote = v
	s.out.Write(core.RecordVote, s.me, s.tx, s.members).Val = v
	if v == core.Aborted {
		s.finish(v, true)
		return
	}
	s.arm()
	if first := s.members.First(); first != s.me.ID {
		s.send(core.MsgVote, rm(first)).Val = v
	} else {
		s.countVote(first)
	}
}

func (s step) countVote(from uint8) {
	if s.elected == 0 {
		if s.heard = s.heard.With(from); s.heard == s.members {
			s.round = 1
			s.try(core.Precommitted)
		}
	}
}

// timeout starts an election for a new attempt.
func (s step) timeout() {
	if s.vote == core.NoValue {
		s.voted(core.Aborted)
		return
	}
	s.elected = core.NextBallot(s.sites, s.me.ID, max(s.elected, 1))
	s.coordination = coordination{round: s.elected}
	s.save()
	s.arm()
	s.others(msgElect, s.round, core.NoValue)
	s.countReport(s.me.ID, s.attempt, s.pre)
}

func (s step) countReport(from uint8, attempt core.Ballot, pre core.Value) {
	if s.tries != core.NoValue || s.round != s.elected {
		return
	}
	if attempt > s.best { // the latest attempt wins (E01)
		s.best, s.bestPre = attempt, pre
	}
	if s.heard = s.heard.With(from); s.quorum(s.heard) {
		s.try(max(s.bestPre, core.Aborted))
	}
}

// try asks all sites to pre-commit or to pre-abort.
func (s step) try(pre core.Value) {
	s.tries = pre
	s.accept(s.round, pre)
	s.others(msgAttempt, s.round, pre)
	s.countAck(s.me.ID)
}

func (s step) accept(b core.Ballot, pre core.Value) {
	before := *s.state
	s.attempt = b // even if the state stays the same (E07)
	s.elected, s.pre = max(b, s.elected), pre
	if *s.state != before {
		s.save()
	}
}

func (s step) countAck(from uint8) {
	if s.acks = s.acks.With(from); s.quorum(s.acks) {
		s.finish(min(s.tries, core.Committed), true)
	}
}

// finish logs and applies the outcome. The site that decided it also broadcasts it.
func (s step) finish(v core.Value, mine bool) {
	s.outcome = v
	s.out.Write(core.RecordOutcome, s.me, s.tx, s.members).Val = v
	if mine {
		s.others(core.OutcomeMsg(v), 0, core.NoValue)
	} else {
		s.out.Decide(v, s.me, s.tx, s.members)
	}
	s.send(core.OutcomeMsg(v), s.db())
	if s.client.ID != 0 {
		s.send(core.OutcomeMsg(v), s.client)
	}
}
