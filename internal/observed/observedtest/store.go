// Package observedtest has a small protocol of package protocol that shows the checkers more or
// less of its state.
package observedtest

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// Store is a protocol in which one participant stores its vote on one acceptor, and then decides.
// It is safe without crashes, and live without faults. The zero value hides all that it can.
type Store struct {
	protocol.Defaults
	LogsVotes     bool // the acceptor's record has the field Votes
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
	vote, outcome core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case m.Type == core.MsgRequest && p.client == (core.Role{}):
		p.client = m.From
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	case m.Type == core.MsgVote && p.vote == core.NoValue:
		p.vote = m.Val
		tx.Log(core.Record{Type: core.RecordVote, Val: p.vote})
		tx.Send(core.Role{Kind: core.Acceptor, ID: 1}, core.Message{Type: msgStore, Val: p.vote})
	case m.From.Kind == core.Acceptor && p.outcome == core.NoValue:
		p.outcome = core.VoteOf(1, p.vote).Outcome(tx.Members())
		tx.Log(core.Record{Type: core.RecordOutcome, Val: p.outcome})
		tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(p.outcome)})
		tx.Send(p.client, core.Message{Type: core.OutcomeMsg(p.outcome)})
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
