package raft

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// coordinator is the leader's state of a transaction that has no entry in the log yet.
type coordinator struct{ votes core.Votes }

func replicaOf(tx *protocol.Tx) *replica { return tx.Shared().State().(*replica) }

// OnMessage handles a request, a vote or a client's query. Only the leader answers.
func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	r := replicaOf(tx)
	r.start(tx.Shared())
	i := slices.IndexFunc(r.log, func(e entry) bool { return e.tx == tx.ID() })
	switch {
	case r.state != leader:
		tx.Forget()
	case i < 0:
		c.collectVotes(tx, m)
	case i < r.commitIndex:
		tx.Learn(r.log[i].outcome)
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(r.log[i].outcome)})
		tx.Forget()
	default: // the decision is still being replicated
		tx.Forget()
	}
}

func (c *coordinator) collectVotes(tx *protocol.Tx, m core.Message) {
	if m.Type == core.MsgVote {
		c.votes = c.votes.Union(core.VoteOf(m.From.ID, m.Val))
	} else {
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
	}
	tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	if outcome := c.votes.Outcome(tx.Members()); outcome != core.NoValue {
		decide(tx, outcome)
	}
}

func (*coordinator) OnTimer(tx *protocol.Tx, _ core.TimerKind) { decide(tx, core.Aborted) }
func (*coordinator) OnRecord(*protocol.Tx, core.Record)        {}

// decide proposes an outcome. Until the entry is committed, another leader may decide differently.
func decide(tx *protocol.Tx, outcome core.Value) {
	replicaOf(tx).propose(tx.Shared(), entry{tx: tx.ID(), members: tx.Members(), outcome: outcome})
	tx.Forget()
}

// announce sends the outcome in a committed entry to the participants.
func announce(shared *protocol.Tx, e entry) {
	if e.outcome == core.NoValue {
		return
	}
	tx := shared.Transaction(e.tx, e.members)
	tx.Learn(e.outcome)
	tx.Broadcast(core.RM, e.members, core.Message{Type: core.OutcomeMsg(e.outcome)})
	tx.Forget()
}
