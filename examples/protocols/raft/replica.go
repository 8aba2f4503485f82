package raft

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// An entry is the decision of a transaction, or a no-op that has only a term.
type entry struct {
	term    int
	tx      core.TxID
	members core.Set
	outcome core.Value
}

// persistent is the state that survives a crash. Each record holds all of it, because compaction
// keeps only the last one.
type persistent struct {
	term     int
	votedFor uint8
	log      []entry // index i is log[i-1]
}

var recordState = protocol.Record[persistent]{Type: core.Own[core.RecordType]("State")}

type state uint8

const (
	unstarted state = iota
	follower
	candidate
	leader
)

// String names the state in reports.
func (s state) String() string {
	return [...]string{"unstarted", "follower", "candidate", "leader"}[s]
}

// replica is a Raft server.
type replica struct {
	persistent
	state       state
	commitIndex int
	voters      core.Set                  // of a candidate
	progress    [numReplicas + 1]progress // of a leader's peers, by ID
}

func replicas() core.Set             { return core.FullSet(numReplicas) }
func peers(tx *protocol.Tx) core.Set { return replicas().Without(tx.Self().ID) }
func isMajority(s core.Set) bool     { return s.Len() > numReplicas/2 }

// start runs before each message, because no handler runs when a process first starts. Replica 1
// campaigns at once, so that most faults meet a working leader.
func (r *replica) start(tx *protocol.Tx) {
	if r.state != unstarted {
		return
	}
	r.OnRestart(tx)
	if tx.Self().ID == 1 {
		r.campaign(tx)
	}
}

func (r *replica) OnRestart(tx *protocol.Tx) {
	r.state = follower
	restartElectionTimer(tx)
}

func (r *replica) OnRecord(_ *protocol.Tx, rec core.Record) {
	r.persistent = recordState.Body(rec)
}

func (r *replica) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == timerHeartbeat {
		r.sendHeartbeat(tx)
	} else {
		r.campaign(tx)
	}
}

func (r *replica) OnMessage(tx *protocol.Tx, m core.Message) {
	r.start(tx)
	switch m.Type {
	case msgRequestVote.Type:
		r.onRequestVote(tx, m.From, msgRequestVote.Body(m))
	case msgVoteReply.Type:
		r.onVoteReply(tx, m.From, msgVoteReply.Body(m))
	case msgAppend.Type:
		r.onAppend(tx, m.From, msgAppend.Body(m))
	case msgAppendReply.Type:
		r.onAppendReply(tx, m.From, msgAppendReply.Body(m))
	default:
	}
}

// persist logs the persistent state. tx.Send holds later messages until it is durable.
func (r *replica) persist(tx *protocol.Tx) { tx.Log(recordState.With(r.persistent)) }

// termAt returns the term of the entry at an index, or 0 for index 0.
func (r *replica) termAt(index int) int {
	if index == 0 {
		return 0
	}
	return r.log[index-1].term
}
