// Package observedtest has a small protocol of package protocol that shows the checkers more or
// less of its state.
package observedtest

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// Store is a protocol in which one participant stores its vote on one acceptor, and then decides.
// It survives one crash of either. The zero value hides all that it can.
type Store struct {
	protocol.Defaults
	LogsVotes     bool // the acceptor's record has the field Votes
	LogsMBal      bool // it has the field MBal, which no message announces
	SendsPhase2b  bool // the acceptor replies with a core.MsgPhase2b
	SendsVotes    bool // its reply has the field Votes
	OwnCommitRule bool
}

var (
	msgStore     = core.Own[core.MsgType]("Store")
	msgStored    = core.Own[core.MsgType]("Stored")
	recordStored = protocol.Record[core.Value]{Type: core.Own[core.RecordType]("Stored")}
)

// Name implements core.Protocol.
func (Store) Name() string { return "store" }

// Limits implements core.Protocol.
func (Store) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Acceptors: 1}, core.Sizes{RMs: 1, Acceptors: 1}
}

// Assumptions implements core.Assuming.
func (s Store) Assumptions() core.Assumptions {
	return core.Assumptions{OwnCommitRule: s.OwnCommitRule}
}

// New implements core.Protocol.
func (s Store) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.Acceptor, PerTx: &acceptor{config: s}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &participant{}})
}

type acceptor struct {
	config Store
	vote   core.Value
}

func (a *acceptor) OnMessage(tx *protocol.Tx, m core.Message) {
	if m.Type != msgStore {
		return
	}
	if a.vote == core.NoValue {
		a.vote = m.Val
		r := recordStored.With(a.vote)
		if a.config.LogsVotes {
			r.Votes = core.VoteOf(1, a.vote)
		}
		if a.config.LogsMBal {
			r.MBal = 1
		}
		tx.Log(r)
	}
	reply := core.Message{Type: msgStored}
	if a.config.SendsPhase2b {
		reply.Type = core.MsgPhase2b
	}
	if a.config.SendsVotes {
		reply.Votes = core.VoteOf(1, a.vote)
	}
	tx.Send(m.From, reply)
}

func (a *acceptor) OnTimer(*protocol.Tx, core.TimerKind) {}

func (a *acceptor) OnRecord(_ *protocol.Tx, r core.Record) { a.vote = recordStored.Body(r) }

type participant struct {
	client        core.Role
	asked         bool // the database was asked to prepare
	vote, outcome core.Value
}

// OnMessage needs no timer, because the client repeats its request.
func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	isVote := m.Type == core.MsgVote || m.Type == core.MsgFound
	if m.Type == core.MsgRequest {
		p.client = m.From
	} else if isVote && p.vote == core.NoValue {
		p.vote = m.Val
		tx.Log(core.Record{Type: core.RecordVote, Val: p.vote})
	}
	switch {
	case m.From.Kind == core.Acceptor && p.outcome == core.NoValue:
		p.outcome = core.VoteOf(1, p.vote).Outcome(tx.Members())
		tx.Log(core.Record{Type: core.RecordOutcome, Val: p.outcome})
		tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(p.outcome)})
		tx.Send(p.client, core.Message{Type: core.OutcomeMsg(p.outcome)})
	case !isVote && m.Type != core.MsgRequest: // nothing else needs a response
	case p.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(p.outcome)})
	case p.vote != core.NoValue:
		tx.Send(core.Role{Kind: core.Acceptor, ID: 1}, core.Message{Type: msgStore, Val: p.vote})
	case !p.asked:
		p.asked = true
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	}
}

func (p *participant) OnTimer(*protocol.Tx, core.TimerKind) {}

func (p *participant) OnRecord(_ *protocol.Tx, r core.Record) {
	if r.Type == core.RecordVote {
		p.vote = r.Val
	} else {
		p.outcome = r.Val
	}
}
