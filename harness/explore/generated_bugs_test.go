package explore_test

import (
	"slices"

	"paxoscommit/core"
)

// An injection is a kind of bug that can be injected into a step of any protocol.
type injection struct {
	name  string
	needs effects // of the step
	once  bool    // it adds a record or a message inside the node, which must not pile up

	evicts bool // afterward its node retains no transaction

	before func(*injectedStep) (proceed bool) // may change the input, or consume it
	after  func(*injectedStep)                // may change the output
}

// effects is a set of the things that a step does.
type effects uint16

const (
	isLive   effects = 1 << iota // it handles a message or a timer
	recovers                     // it reads a record of the log
	logs
	gates // it sends a message that waits for the log
	sends // it sends any message
	arms
	timesOut  // it handles a timer
	readsVote // it handles a message with a vote or with accepted votes
	readsMark // it handles a message with a low-water mark
	prepares  // it handles a request to prepare
	promises  // it handles a phase 1a message
	isLater   // it concerns another transaction than the first
)

var firstTx = core.TxID{Origin: 1, Seq: 1}

func effectsOf(in *core.Input, out *core.Output) (all effects) {
	_, tx := siteOf(in)
	var m core.Message
	if in.Type == core.InputMessage {
		m = in.Msg
	}
	for e, has := range map[effects]bool{
		isLive: in.Type != core.InputRecord, recovers: in.Type == core.InputRecord,
		logs: len(out.Records) > 0, gates: len(out.Gated) > 0,
		sends: len(out.Send)+len(out.Gated) > 0, arms: len(out.Arm) > 0,
		timesOut:  in.Type == core.InputTimer,
		readsVote: m.Type == core.MsgVote || m.Votes.Instances() != 0,
		readsMark: m.Type == core.MsgForget || m.Type == core.MsgForgotten,
		prepares:  m.Type == core.MsgPrepare, promises: m.Type == core.MsgPhase1a,
		isLater: tx != firstTx,
	} {
		if has {
			all |= e
		}
	}
	return all
}

// An injectedStep is a step at which an injection fires. It has a transaction.
type injectedStep struct {
	site
	tx     core.TxID
	in     *core.Input
	out    *core.Output
	layout *core.Layout
	rm     uint8 // some participant, the same in each step
}

func (s *injectedStep) members() core.Set { return core.FullSet(s.layout.RMs) }

func (s *injectedStep) learn(v core.Value) { s.out.Decide(v, s.role, s.tx, s.members()) }

func (s *injectedStep) log(v core.Value) {
	s.out.Write(core.RecordOutcome, s.role, s.tx, s.members()).Val = v
}

func (s *injectedStep) answer(v core.Value) {
	client := core.Role{Kind: core.Client, ID: uint8(s.tx.Origin)}
	core.PutMessage(&s.out.Gated, core.OutcomeMsg(v), s.role, client, s.tx, s.members())
}

func (s *injectedStep) eachRecord(change func(*core.Record)) {
	for i := range s.out.Records {
		change(&s.out.Records[i])
	}
}

func (s *injectedStep) eachMessage(change func(*core.Message)) {
	for _, list := range [][]core.Message{s.out.Send, s.out.Gated} {
		for i := range list {
			change(&list[i])
		}
	}
}

// reminder is a message from a role to itself. On the second one, it learns an abort.
const reminder = core.MsgAskState

// opposite exchanges the values that favor a commit with an abort.
func opposite(v core.Value) core.Value {
	return map[core.Value]core.Value{
		core.Prepared: core.Aborted, core.Committed: core.Aborted, core.Aborted: core.Committed,
	}[v]
}

var injections = []injection{
	{name: "learns a commit", needs: isLive, after: func(s *injectedStep) { s.learn(core.Committed) }},
	{name: "learns an abort", needs: isLive, after: func(s *injectedStep) { s.learn(core.Aborted) }},
	{name: "learns a commit as it logs", needs: logs, after: func(s *injectedStep) {
		s.learn(core.Committed)
	}},
	{name: "answers commit", needs: isLive, after: func(s *injectedStep) { s.answer(core.Committed) }},
	{name: "answers abort", needs: isLive, after: func(s *injectedStep) { s.answer(core.Aborted) }},
	{name: "also logs an abort", needs: isLive, once: true, after: func(s *injectedStep) {
		s.log(core.Aborted)
	}},
	{name: "first logs a commit", needs: logs, once: true, after: func(s *injectedStep) {
		s.log(core.Committed)
		slices.Reverse(s.out.Records)
	}},
	{name: "reminds itself twice", needs: isLive, once: true, after: func(s *injectedStep) {
		for range 2 {
			core.PutMessage(&s.out.Send, reminder, s.role, s.role, s.tx, s.members())
		}
	}},
	{name: "does not log", needs: logs, after: func(s *injectedStep) { s.out.Records = nil }},
	{name: "does not wait for its log", needs: gates, after: func(s *injectedStep) {
		s.out.Send, s.out.Gated = append(s.out.Send, s.out.Gated...), nil
	}},
	{name: "logs the opposite value", needs: logs, after: func(s *injectedStep) {
		s.eachRecord(func(r *core.Record) {
			r.Val, r.Votes = opposite(r.Val), core.Votes{Aborted: r.Votes.Instances()}
		})
	}},
	{name: "logs without one participant", needs: logs, after: func(s *injectedStep) {
		s.eachRecord(func(r *core.Record) {
			r.Votes.Prepared, r.Joined = r.Votes.Prepared.Without(s.rm), r.Joined.Without(s.rm)
		})
	}},
	{name: "does not arm its timer", needs: arms, after: func(s *injectedStep) { s.out.Arm = nil }},
	{name: "ignores an input", needs: isLive, before: func(*injectedStep) bool { return false }},
	{name: "skips a record in recovery", needs: recovers, before: func(*injectedStep) bool {
		return false
	}},
	{name: "recovers no votes", needs: recovers, before: func(s *injectedStep) bool {
		s.in.Rec.Votes = core.Votes{}
		return true
	}},
	{name: "sends the opposite outcome", needs: sends, after: func(s *injectedStep) {
		s.eachMessage(func(m *core.Message) {
			if m.Type == core.MsgCommit || m.Type == core.MsgAbort {
				m.Type = core.MsgCommit + core.MsgAbort - m.Type
			}
		})
	}},
	{name: "logs a forget record too early", needs: logs, once: true, after: func(s *injectedStep) {
		s.out.Write(core.RecordForget, s.role, s.tx, s.members())
	}},
	{name: "logs under an earlier ID", needs: logs | isLater, after: func(s *injectedStep) {
		s.eachRecord(func(r *core.Record) { r.Tx = firstTx })
	}},
	{name: "presumes abort in recovery", needs: recovers, before: func(s *injectedStep) bool {
		r := &s.in.Rec
		if r.Val != core.NoValue {
			r.Val, r.Joined = core.Aborted, 0
		}
		r.Votes = core.Votes{Aborted: r.Votes.Instances()}
		return true
	}},
	{name: "takes a refusal for a yes", needs: readsVote, before: func(s *injectedStep) bool {
		m := &s.in.Msg
		if m.Type == core.MsgVote {
			m.Val = core.Prepared
		}
		m.Votes = core.Votes{Prepared: m.Votes.Instances()}
		return true
	}},
	{name: "credits a vote to the next peer", needs: readsVote, before: func(s *injectedStep) bool {
		switch m := &s.in.Msg; {
		case m.From.Kind == core.Acceptor:
			m.From.ID = m.From.ID%uint8(s.layout.Acceptors) + 1
		case m.From.Kind == core.RM && m.Type == core.MsgVote:
			m.From.ID = m.From.ID%uint8(s.layout.RMs) + 1
		}
		return true
	}},
	{name: "reads a low-water mark too high", needs: readsMark, before: func(s *injectedStep) bool {
		s.in.Msg.Low = s.tx.Seq + 1
		return true
	}},
	{name: "overlooks a participant", needs: isLive, before: func(s *injectedStep) bool {
		m := &s.in.Msg
		rest := m.Members.Without(s.rm)
		isNamed := m.Votes.Of(s.rm) != core.NoValue || (m.To.Kind == core.RM && m.To.ID == s.rm)
		if m.Members.Len() > 1 && rest.Has(m.From.ID) && !isNamed { // else the message is malformed
			m.Members, m.Joined = rest, m.Joined.Without(s.rm)
		}
		return true
	}},
	{name: "rolls back on a timeout", needs: timesOut, once: true, after: func(s *injectedStep) {
		if s.role.Kind == core.RM {
			database := core.Role{Kind: core.Resource, ID: s.role.ID}
			core.PutMessage(&s.out.Send, core.MsgAbort, s.role, database, s.tx, s.members())
		}
	}},
	{name: "votes without asking its database", needs: prepares, before: func(s *injectedStep) bool {
		if m := &s.in.Msg; m.Type == core.MsgPrepare {
			m.Type, m.Val = core.MsgFound, core.Prepared
			m.From = core.Role{Kind: core.Resource, ID: m.To.ID}
		}
		return true
	}},
	{name: "promises without reporting its votes", needs: promises, after: func(s *injectedStep) {
		s.eachMessage(func(m *core.Message) {
			if m.Type == core.MsgPhase1b {
				m.Bal, m.Votes, m.Val, m.Joined = 0, core.Votes{}, core.NoValue, 0
			}
		})
	}},
}
