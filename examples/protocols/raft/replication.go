package raft

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

type appendEntries struct {
	term, prevIndex, prevTerm, commitIndex int
	entries                                []entry
}

// appendReply needs no success flag. A follower that refuses the entries reports its commit index,
// and the leader resends from there.
type appendReply struct {
	term       int
	matchIndex int // the follower has the leader's log up to here
}

// progress is what the leader knows about a follower's log.
type progress struct{ nextIndex, matchIndex int }

var (
	msgAppend      = protocol.Message[appendEntries]{Type: core.Own[core.MsgType]("Append")}
	msgAppendReply = protocol.Message[appendReply]{Type: core.Own[core.MsgType]("Append-reply")}
	timerHeartbeat = core.Own[core.TimerKind]("Heartbeat")
)

// propose appends an entry to the leader's log.
func (r *replica) propose(tx *protocol.Tx, e entry) {
	e.term = r.term
	r.log = append(r.log, e)
	r.persist(tx)
	r.replicate(tx)
}

// sendHeartbeat restarts the followers' election timers, and retransmits lost entries.
func (r *replica) sendHeartbeat(tx *protocol.Tx) {
	tx.Arm(timerHeartbeat, core.Await{})
	r.replicate(tx)
}

// replicate sends each follower the entries that it has not acknowledged.
func (r *replica) replicate(tx *protocol.Tx) {
	for id := range peers(tx).All() {
		prev := r.progress[id].nextIndex - 1
		tx.Send(core.Role{Kind: core.Leader, ID: id}, msgAppend.With(appendEntries{
			term: r.term, prevIndex: prev, prevTerm: r.termAt(prev), commitIndex: r.commitIndex,
			entries: r.log[prev:],
		}))
	}
}

func (r *replica) onAppend(tx *protocol.Tx, from core.Role, m appendEntries) {
	r.observeTerm(tx, m.term)
	matchIndex := r.commitIndex // the leader of this term has those entries too
	if m.term == r.term {
		r.becomeFollower(tx)
		restartElectionTimer(tx)
		if m.prevIndex <= len(r.log) && r.termAt(m.prevIndex) == m.prevTerm {
			matchIndex = r.accept(tx, m)
		}
	}
	tx.Send(from, msgAppendReply.With(appendReply{term: r.term, matchIndex: matchIndex}))
}

// accept stores entries that continue the log, and returns the index of the last one. A late
// message whose entries are all present must not truncate the log.
func (r *replica) accept(tx *protocol.Tx, m appendEntries) int {
	last := m.prevIndex + len(m.entries)
	if last > len(r.log) || !slices.Equal(r.log[m.prevIndex:last], m.entries) {
		r.log = slices.Concat(r.log[:m.prevIndex], m.entries)
		r.persist(tx)
	}
	r.commitIndex = max(r.commitIndex, min(m.commitIndex, last))
	return last
}

func (r *replica) onAppendReply(tx *protocol.Tx, from core.Role, m appendReply) {
	r.observeTerm(tx, m.term)
	if r.state != leader || m.term != r.term {
		return
	}
	p := &r.progress[from.ID]
	p.matchIndex = max(p.matchIndex, m.matchIndex)
	p.nextIndex = p.matchIndex + 1
	if r.canCommit(tx, p.matchIndex) {
		for ; r.commitIndex < p.matchIndex; r.commitIndex++ {
			announce(tx, r.log[r.commitIndex])
		}
	}
}

// canCommit reports whether a majority has the entry at an index. It must be of this term, because
// a later leader could still replace an older one.
func (r *replica) canCommit(tx *protocol.Tx, index int) bool {
	holders := core.SetOf(tx.Self().ID)
	for id := range peers(tx).All() {
		if r.progress[id].matchIndex >= index {
			holders = holders.With(id)
		}
	}
	return isMajority(holders) && r.termAt(index) == r.term
}
