package raft

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// participant is a resource manager. It does not know the leader, so it sends to every replica.
type participant struct {
	client core.Role
	asked  bool // the database has been asked to prepare
	vote   core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest:
		p.client = m.From
		tx.Broadcast(core.Leader, replicas(), m)
	case core.MsgPrepare:
		if !p.asked {
			p.asked = true
			tx.Send(tx.Database(), m)
		}
	case core.MsgVote, core.MsgFound:
		p.vote = m.Val
		p.sendVote(tx)
	case core.MsgCommit, core.MsgAbort:
		tx.Send(tx.Database(), m)
		tx.Send(p.client, m)
		tx.Disarm(core.TimerRetry)
	default:
	}
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) { p.sendVote(tx) }
func (*participant) OnRecord(*protocol.Tx, core.Record)          {}

// sendVote repeats the vote until the outcome arrives.
func (p *participant) sendVote(tx *protocol.Tx) {
	tx.Broadcast(core.Leader, replicas(), core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{Kind: core.Leader, IDs: replicas()})
}
