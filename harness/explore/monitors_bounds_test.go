package explore_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/twophase"
	"paxoscommit/harness/explore"

	"github.com/stretchr/testify/require"
)

// scripted is a protocol in which each node has one byte of state beside that of its host. The
// script handles every input, and passes it on if it wants.
type scripted struct {
	core.Protocol
	script func(scene)
}

func (p *scripted) Unwrap() core.Protocol { return p.Protocol }

func (p *scripted) New() core.Machine {
	return &scriptedMachine{Machine: p.Protocol.New(), p: p}
}

type scriptedMachine struct {
	core.Machine
	p     *scripted
	state byte
}

func (m *scriptedMachine) Reset(l *core.Layout, n core.NodeID) {
	m.state = 0
	m.Machine.Reset(l, n)
}

func (m *scriptedMachine) CopyFrom(src core.Machine) {
	m.state = src.(*scriptedMachine).state
	m.Machine.CopyFrom(src.(*scriptedMachine).Machine)
}

func (m *scriptedMachine) AppendKey(dst []byte) []byte {
	return m.Machine.AppendKey(append(dst, m.state))
}

// Remember lists nothing, so each RecordForget is an eviction.
func (*scriptedMachine) Remember(func(core.Role, core.TxID)) {}

func (m *scriptedMachine) Step(in *core.Input, out *core.Output) (err error) {
	at, _ := siteOf(in)
	m.p.script(scene{at.role, &m.state, in, out, func() { err = m.Machine.Step(in, out) }})
	return err
}

// A scene is one step of a scripted protocol.
type scene struct {
	role   core.Role
	state  *byte
	in     *core.Input
	out    *core.Output
	passOn func()
}

// gets reports whether a kind of role gets a type of message in the state from, and then sets the
// state to next.
func (s scene) gets(to core.RoleKind, t core.MsgType, from, next byte) bool {
	if s.in.Type != core.InputMessage || s.in.Msg.Type != t || s.role.Kind != to || *s.state != from {
		return false
	}
	*s.state = next
	return true
}

func (s scene) send(t core.MsgType, to core.RoleKind) *core.Message {
	return core.PutMessage(&s.out.Gated, t, s.role, core.Role{Kind: to, ID: 1}, firstTx, 1)
}

func (s scene) log(t core.RecordType) *core.Record { return s.out.Write(t, s.role, firstTx, 1) }

// rollsBackOnTimeout is a leader that makes the database roll back, and never acts again.
func rollsBackOnTimeout(s scene) {
	switch {
	case *s.state > 0:
	case s.in.Type == core.InputTimer && s.in.Timer.Kind == core.TimerTakeOver:
		*s.state = 1
		s.send(core.MsgForget, core.Resource)
	default:
		s.passOn()
	}
}

// abortsAfterRewind is a participant that commits alone, but aborts if its database goes back
// before it has confirmed the commit.
func abortsAfterRewind(s scene) {
	switch {
	case s.gets(core.RM, core.MsgRequest, 0, 1):
		s.send(core.MsgPrepare, core.Resource)
	case s.gets(core.RM, core.MsgVote, 1, 2):
		s.send(core.MsgVote, core.TM).Val = core.Prepared
		s.send(core.MsgCommit, core.Resource)
	case s.gets(core.RM, core.MsgDone, 2, 3):
		s.out.Decide(core.Committed, s.role, firstTx, 1)
		s.send(core.MsgCommit, core.Client)
	case s.gets(core.RM, core.MsgFound, 2, 4):
		s.out.Decide(core.Aborted, s.role, firstTx, 1)
		s.send(core.MsgAbort, core.Resource)
		s.send(core.MsgAbort, core.Client)
	}
}

// logsRefusal is a replica that also logs a vote to abort.
func logsRefusal(s scene) {
	s.passOn()
	if s.gets(core.RM, core.MsgVote, 0, 1) {
		s.log(core.RecordVote).Val = core.Aborted
	}
}

// forgetsTwice is an acceptor that logs a RecordForget with its first promise, and a second one
// instead of accepting.
func forgetsTwice(s scene) {
	switch {
	case s.gets(core.Acceptor, core.MsgPhase1a, 0, 1):
		s.passOn()
		s.log(core.RecordForget)
	case s.gets(core.Acceptor, core.MsgPhase2a, 1, 2):
		s.log(core.RecordForget)
	case s.gets(core.Acceptor, core.MsgPhase2a, 0, 3), *s.state == 0, *s.state == 3:
		s.passOn()
	}
}

// The guide names these bounds. Random walks meet them too rarely to show that their exemptions are
// still needed, and still apply.
func TestModelHoldsBeyondTheBoundsOfItsMonitors(t *testing.T) {
	type z = explore.Size
	paxos := z{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Refusals: 1}
	for i, x := range []struct {
		protocol scripted
		size     z
		excuses  func(*explore.Walk) bool
	}{
		{scripted{paxoscommit.Protocol{}, rollsBackOnTimeout}, paxos, hasUnlearnedCommit},
		{scripted{twophase.Protocol{}, abortsAfterRewind}, z{RMs: 1, Rewinds: 1}, hasUnlearnedCommit},
		{scripted{replicated.Protocol{}, logsRefusal}, z{RMs: 1, Replicas: 3}, hasRecordForGroup},
		{scripted{paxoscommit.Protocol{Keep: 1}, forgetsTwice}, paxos, hasRepeatedForget},
	} {
		s := sample{protocol: &x.protocol, size: x.size, isCorrect: true}
		require.Equal(t, mc.Holds, s.search(t, explore.Variant{}, false).Verdict, i)
		walks, err := s.config(t, false).Walks(rand.New(rand.NewPCG(1, 1)), 200)
		require.NoError(t, err, i)
		walks = slices.DeleteFunc(walks, func(w explore.Walk) bool { return w.Simulator == nil })
		require.NotEmpty(t, walks, i)
		for _, w := range walks {
			require.True(t, x.excuses(&w), "%d: %v", i, w.Simulator)
		}
	}
}
