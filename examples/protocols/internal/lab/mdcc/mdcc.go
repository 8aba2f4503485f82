// Package mdcc is a simplified model of MDCC, for tests of OwnConventions and ConcurrentAborts.
//
// Each participant proposes its vote, an option, in a fast ballot. A storage node rejects it if
// another transaction's option for that participant is outstanding. A fast quorum of equal answers
// chooses. After a collision or a timeout, a master runs a classic ballot with Fast Paxos's rule.
// The bugs say nothing about the real system.
package mdcc

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// A Bug is a deliberate fault. The zero value means none.
type Bug uint8

// The bugs.
const (
	NoBug      Bug = iota
	OneRound       // each master starts only one classic ballot
	LateOption     // an option that arrives after the outcome stays outstanding
	PoolGC         // a storage node discards its fast options after a timeout
	AnyYes         // recovery proposes prepared if one node reports it; wrong above three nodes
	AnyNo          // recovery proposes aborted if one node reports it; wrong above three nodes
)

// Protocol implements core.Protocol.
type Protocol struct {
	protocol.Defaults
	// ShowsVotes sets Votes in each record of an acceptance, although a majority chooses nothing in
	// the fast ballot. Otherwise the protocol declares OwnCommitRule.
	ShowsVotes     bool
	OwnConventions bool
	Bug            Bug
}

// Name returns the name of the protocol in schedules.
func (Protocol) Name() string { return "lab-mdcc" }

// Limits returns the minimum and maximum number of each role.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Acceptors: 3, Leaders: 2},
		core.Sizes{RMs: maxRMs, Acceptors: 5, Leaders: 3}
}

// Assumptions permits ConcurrentAborts, because the protocol is optimistic.
func (p Protocol) Assumptions() core.Assumptions {
	return core.Assumptions{
		OwnCommitRule: !p.ShowsVotes, OwnConventions: p.OwnConventions,
		Forbids: core.OrderAborts | core.EndlessTimers,
	}
}

// New returns the state machine of a node.
func (p Protocol) New() core.Machine {
	node := &store{bug: p.Bug, showsVotes: p.ShowsVotes}
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.RM, PerTx: &participant{}},
		protocol.RoleConfig{Kind: core.Acceptor, Name: "store", PerTx: node},
		protocol.RoleConfig{Kind: core.Leader, Name: "master", PerTx: &master{bug: p.Bug}})
}

const maxRMs = 3

type option struct {
	bal core.Ballot
	val core.Value
}

type options struct {
	promised core.Ballot
	accepted [maxRMs]option
}

var (
	msgRecover    = core.Own[core.MsgType]("Recover")
	msgStatus     = protocol.Message[options]{Type: core.Own[core.MsgType]("Status")}
	msgAccept     = core.Own[core.MsgType]("Accept")
	msgAccepted   = core.Own[core.MsgType]("Accepted")
	recordOptions = protocol.Record[options]{Type: core.Own[core.RecordType]("Options")}

	first = core.Role{Kind: core.Leader, ID: 1}
)

func stores(tx *protocol.Tx) core.Set { return core.FullSet(tx.Layout().Acceptors) }
func fastQuorum(tx *protocol.Tx) int  { return (3*tx.Layout().Acceptors + 3) / 4 }

func outcomeOf(m core.Message) core.Value {
	if m.Type == core.MsgCommit {
		return core.Committed
	}
	return core.Aborted
}

// asker polls the masters in turn for the outcome.
type asker struct{ next uint8 }

func (a *asker) wait(tx *protocol.Tx) {
	tx.Arm(core.TimerRetry, core.Await{Kind: core.Leader, IDs: core.SetOf(a.next + 1)})
}

func (a *asker) ask(tx *protocol.Tx) {
	a.next = (a.next + 1) % uint8(tx.Layout().Leaders)
	tx.Send(core.Role{Kind: core.Leader, ID: a.next + 1}, core.Message{Type: core.MsgQuery})
	a.wait(tx)
}

// participant keeps no log.
type participant struct {
	client  core.Role
	asked   bool
	outcome core.Value
	asker   asker
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest:
		p.client = m.From
		tx.Send(first, core.Message{Type: core.MsgBeginCommit})
	case core.MsgPrepare:
		if !p.asked && p.outcome == core.NoValue {
			p.asked = true
			tx.Send(tx.Database(), m)
		}
	case core.MsgVote, core.MsgFound:
		if p.outcome != core.NoValue {
			p.apply(tx)
			return
		}
		tx.Broadcast(core.Acceptor, stores(tx), core.Message{Type: core.MsgVote, Val: m.Val})
		p.asker.wait(tx)
	case core.MsgCommit, core.MsgAbort:
		p.outcome = outcomeOf(m)
		tx.Send(p.client, m)
		p.apply(tx)
	case core.MsgDone:
		if p.outcome != core.NoValue {
			tx.Disarm(core.TimerRetry)
		}
	default:
	}
}

func (p *participant) apply(tx *protocol.Tx) {
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(p.outcome)})
	tx.Arm(core.TimerRetry, core.Await{})
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if p.outcome != core.NoValue {
		p.apply(tx)
	} else {
		p.asker.ask(tx)
	}
}

func (p *participant) OnRecord(*protocol.Tx, core.Record) {}

// store is a storage node.
type store struct {
	bug        Bug
	showsVotes bool
	options    options
	visible    bool // the outcome has arrived, so the options are no longer outstanding
	stuck      bool // only with LateOption
	asker      asker
}

func (s *store) OnMessage(tx *protocol.Tx, m core.Message) {
	o := &s.options
	switch m.Type {
	case core.MsgVote:
		rm := m.From.ID
		if o.promised > 0 {
			return
		}
		if o.accepted[rm-1].val == core.NoValue {
			o.accepted[rm-1].val = m.Val
			s.stuck = s.bug == LateOption && s.visible
			if conflicts(tx, rm) {
				o.accepted[rm-1].val = core.Aborted
			}
		}
		s.accept(tx, first, core.VoteOf(rm, o.accepted[rm-1].val))
	case msgRecover:
		if s.admits(tx, m) {
			tx.Log(recordOptions.With(*o))
			tx.Send(m.From, msgStatus.With(*o))
		}
	case msgAccept:
		if s.admits(tx, m) {
			for rm := range m.Votes.Instances().All() {
				o.accepted[rm-1] = option{m.Bal, m.Votes.Of(rm)}
			}
			s.accept(tx, m.From, m.Votes)
		}
	case core.MsgCommit, core.MsgAbort:
		s.visible = true
		tx.Disarm(core.TimerRetry)
	default:
	}
}

func conflicts(tx *protocol.Tx, rm uint8) bool {
	for other := range tx.Transactions() {
		s := other.State().(*store)
		isOutstanding := !s.visible || s.stuck
		if other.ID() != tx.ID() && isOutstanding && s.options.accepted[rm-1].val == core.Prepared {
			return true
		}
	}
	return false
}

func (s *store) admits(tx *protocol.Tx, m core.Message) bool {
	if m.Bal < s.options.promised {
		tx.Send(m.From, core.Message{Type: core.MsgRejected, Bal: m.Bal, MBal: s.options.promised})
		return false
	}
	s.options.promised = m.Bal
	return true
}

func (s *store) accept(tx *protocol.Tx, to core.Role, votes core.Votes) {
	r := recordOptions.With(s.options)
	if s.showsVotes {
		r.Bal, r.Votes = s.options.promised, votes
	}
	tx.Log(r)
	tx.Send(to, core.Message{Type: msgAccepted, Bal: s.options.promised, Votes: votes})
	if !s.visible {
		s.asker.wait(tx)
	}
}

func (s *store) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	s.asker.ask(tx)
	for i, o := range s.options.accepted {
		if s.bug == PoolGC && o.bal == 0 {
			s.options.accepted[i] = option{}
		}
	}
}

func (s *store) OnRecord(_ *protocol.Tx, r core.Record) { s.options = recordOptions.Body(r) }

func (s *store) OnRestart(tx *protocol.Tx) { s.asker.wait(tx) }

// tally holds the storage nodes that have accepted each value of one instance in the fast ballot.
type tally struct{ yes, no core.Set }

func (t *tally) add(from uint8, v core.Value) {
	switch v {
	case core.Prepared:
		t.yes = t.yes.With(from)
	case core.Aborted:
		t.no = t.no.With(from)
	default:
	}
}

// recovery is one classic ballot.
type recovery struct {
	open     bool // in phase 1
	heard    core.Set
	fast     [maxRMs]tally
	classic  [maxRMs]option
	accepted core.Set
}

type master struct {
	bug      Bug
	clients  []core.Role
	watching bool
	fast     [maxRMs]tally
	ballot   core.Ballot
	highest  core.Ballot
	recovery recovery
	learned  core.Votes
	outcome  core.Value
}

func (l *master) OnMessage(tx *protocol.Tx, m core.Message) {
	if l.outcome != core.NoValue {
		if m.Type == core.MsgBeginCommit || m.Type == core.MsgQuery {
			tx.Send(m.From, core.Message{Type: core.OutcomeMsg(l.outcome)})
		}
		return
	}
	switch m.Type {
	case core.MsgBeginCommit:
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
		l.watch(tx)
	case core.MsgQuery:
		if m.From.Kind == core.Client && !slices.Contains(l.clients, m.From) {
			l.clients = append(l.clients, m.From)
		}
		l.watch(tx)
	case msgAccepted:
		switch m.Bal {
		case 0:
			l.onFast(tx, m)
		case l.ballot:
			l.recovery.accepted = l.recovery.accepted.With(m.From.ID)
			if l.recovery.accepted.Len() >= tx.Layout().Majority() {
				l.learn(tx, m.Votes)
			}
		default: // an earlier ballot
		}
	case msgStatus.Type:
		l.onStatus(tx, m.From.ID, msgStatus.Body(m))
	case core.MsgRejected:
		l.highest = max(l.highest, m.MBal)
	default:
	}
}

func (l *master) watch(tx *protocol.Tx) {
	if !l.watching {
		l.watching = true
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	}
}

func (l *master) onFast(tx *protocol.Tx, m core.Message) {
	rm := m.Votes.Instances().First()
	t := &l.fast[rm-1]
	t.add(m.From.ID, m.Votes.Of(rm))
	spare := tx.Layout().Acceptors - fastQuorum(tx)
	switch {
	case max(t.yes.Len(), t.no.Len()) >= fastQuorum(tx):
		if t.yes.Len() > t.no.Len() {
			l.learn(tx, core.VoteOf(rm, core.Prepared))
		} else {
			l.learn(tx, core.VoteOf(rm, core.Aborted))
		}
	case min(t.yes.Len(), t.no.Len()) > spare && l.ballot == 0: // a collision
		l.recover(tx)
	}
}

func (l *master) recover(tx *protocol.Tx) {
	l.ballot = tx.Layout().NextBallot(tx.Self().ID, max(l.ballot, l.highest))
	l.recovery, l.watching = recovery{open: true}, true
	tx.Log(core.Record{Type: core.RecordBallot, Bal: l.ballot})
	tx.Broadcast(core.Acceptor, stores(tx), core.Message{Type: msgRecover, Bal: l.ballot})
	if l.bug != OneRound {
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.Acceptor, IDs: stores(tx)})
	}
}

func (l *master) onStatus(tx *protocol.Tx, from uint8, o options) {
	r := &l.recovery
	if !r.open || o.promised != l.ballot {
		return
	}
	r.heard = r.heard.With(from)
	for i, a := range o.accepted {
		if a.bal == 0 {
			r.fast[i].add(from, a.val)
		} else if a.bal > r.classic[i].bal {
			r.classic[i] = a
		}
	}
	if r.heard.Len() < tx.Layout().Majority() {
		return
	}
	r.open = false
	var votes core.Votes
	for rm := range tx.Members().All() {
		votes = votes.Union(core.VoteOf(rm, r.pick(tx, rm, l.bug)))
	}
	accept := core.Message{Type: msgAccept, Bal: l.ballot, Votes: votes}
	tx.Broadcast(core.Acceptor, stores(tx), accept)
}

// pick is Fast Paxos's rule: the latest classic value, or else the one that a fast quorum may have.
func (r *recovery) pick(tx *protocol.Tx, rm uint8, bug Bug) core.Value {
	switch silent := tx.Layout().Acceptors - r.heard.Len(); {
	case r.classic[rm-1].bal > 0:
		return r.classic[rm-1].val
	case bug == AnyYes && r.fast[rm-1].yes != 0:
		return core.Prepared
	case bug == AnyNo && r.fast[rm-1].no != 0:
		return core.Aborted
	case r.fast[rm-1].yes.Len()+silent >= fastQuorum(tx):
		return core.Prepared
	default:
		return core.Aborted
	}
}

func (l *master) learn(tx *protocol.Tx, votes core.Votes) {
	l.learned = l.learned.Union(votes)
	l.outcome = l.learned.Outcome(tx.Members())
	if l.outcome == core.NoValue {
		return
	}
	tx.Learn(l.outcome)
	tx.Disarm(core.TimerTakeOver)
	m := core.Message{Type: core.OutcomeMsg(l.outcome)}
	tx.Broadcast(core.Acceptor, stores(tx), m)
	tx.Broadcast(core.RM, tx.Members(), m)
	for _, client := range l.clients {
		tx.Send(client, m)
	}
}

func (l *master) OnTimer(tx *protocol.Tx, _ core.TimerKind) { l.recover(tx) }

func (l *master) OnRecord(_ *protocol.Tx, r core.Record) { l.ballot = r.Bal }
