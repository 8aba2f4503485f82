package explore

import (
	"fmt"
	"slices"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/twophase"

	"github.com/stretchr/testify/require"
)

// annotated gives each machine of a protocol a list of notes. Its invariant forbids one list.
type annotated struct {
	core.Protocol
	before    func(m *annotatedMachine, in *core.Input, out *core.Output) (consumed bool)
	forbidden []uint8
}

func (p *annotated) New() core.Machine { return &annotatedMachine{Machine: p.Protocol.New(), p: p} }

func (p *annotated) Unwrap() core.Protocol { return p.Protocol }

func (p *annotated) Invariant(machines []core.Machine) error {
	for _, m := range machines {
		if m != nil && p.forbidden != nil && slices.Equal(m.(*annotatedMachine).notes, p.forbidden) {
			return fmt.Errorf("the notes are %v", p.forbidden)
		}
	}
	return nil
}

type annotatedMachine struct {
	core.Machine
	p     *annotated
	notes []uint8
}

func (m *annotatedMachine) Reset(l *core.Layout, n core.NodeID) {
	m.notes = nil
	m.Machine.Reset(l, n)
}

func (m *annotatedMachine) CopyFrom(src core.Machine) {
	m.notes = slices.Clone(src.(*annotatedMachine).notes)
	m.Machine.CopyFrom(src.(*annotatedMachine).Machine)
}

func (m *annotatedMachine) AppendKey(dst []byte) []byte {
	return m.Machine.AppendKey(fmt.Append(dst, m.notes))
}

func (m *annotatedMachine) Step(in *core.Input, out *core.Output) error {
	if m.p.before(m, in, out) {
		return nil
	}
	return m.Machine.Step(in, out)
}

// isFirstRequest reports whether a resource manager gets its first request, and notes it as 0.
func (m *annotatedMachine) isFirstRequest(in *core.Input) bool {
	if in.Type != core.InputMessage || in.Msg.From.Kind != core.Client || len(m.notes) > 0 {
		return false
	}
	m.notes = []uint8{0}
	return true
}

// countsOwnMessages sends itself three identical messages, and notes each delivery as 1.
func countsOwnMessages(m *annotatedMachine, in *core.Input, out *core.Output) bool {
	switch g := &in.Msg; {
	case m.isFirstRequest(in):
		for range 3 {
			core.PutMessage(&out.Send, core.MsgQuery, g.To, g.To, g.Tx, g.Members)
		}
	case in.Type == core.InputMessage && g.From == g.To:
		m.notes = append(m.notes, 1)
		return true
	}
	return false
}

// readsSupersededRecord logs the ballots 1 and 2, and notes each one that its recovery reads.
func readsSupersededRecord(m *annotatedMachine, in *core.Input, out *core.Output) bool {
	switch g := &in.Msg; {
	case m.isFirstRequest(in):
		out.Write(core.RecordPreCommit, g.To, g.Tx, g.Members).Bal = 1
		out.Write(core.RecordPreCommit, g.To, g.Tx, g.Members).Bal = 2
	case in.Type == core.InputRecord && in.Rec.Type == core.RecordPreCommit:
		m.notes = append(m.notes, uint8(in.Rec.Bal))
		return true
	}
	return false
}

// announcesAfterSilentStep logs a commit, and sends itself two messages. It ignores the first, and
// announces the commit on the second, without waiting for the sync.
func announcesAfterSilentStep(m *annotatedMachine, in *core.Input, out *core.Output) bool {
	g := &in.Msg
	switch {
	case in.Type != core.InputMessage || g.To.Kind != core.TM:
		return false
	case g.From == g.To:
		if m.notes = append(m.notes, 1); len(m.notes) == 2 {
			rm := core.Role{Kind: core.RM, ID: 1}
			core.PutMessage(&out.Send, core.MsgCommit, g.To, rm, g.Tx, g.Members)
		}
	case m.Machine.Step(in, out) == nil && slices.ContainsFunc(out.Records, isCommit):
		for range 2 {
			core.PutMessage(&out.Send, core.MsgQuery, g.To, g.To, g.Tx, g.Members)
		}
	}
	return true
}

// answersAfterTwoRestarts has a transaction manager that logs a commit, and hints at it without
// waiting for the sync. The resource manager logs the hint, and counts its restarts in the log.
// After the second, it reports the commit to its client.
func answersAfterTwoRestarts(m *annotatedMachine, in *core.Input, out *core.Output) bool {
	rm, tx := core.Role{Kind: core.RM, ID: 1}, core.TxID{Origin: 1, Seq: 1}
	members := core.SetOf(1)
	count := func(n core.Ballot) { out.Write(core.RecordPreCommit, rm, tx, members).Bal = n }
	switch g := &in.Msg; {
	case in.Type == core.InputMessage && g.Type == core.MsgAskState && len(m.notes) == 0:
		m.notes = []uint8{0}
		count(1)
	case in.Type == core.InputMessage && g.Type == core.MsgAskState: // a duplicate
	case in.Type == core.InputRecord && in.Rec.Type == core.RecordPreCommit:
		m.notes = []uint8{uint8(in.Rec.Bal)}
	case in.Type == core.InputRestart && slices.Equal(m.notes, []uint8{1}):
		count(2)
	case in.Type == core.InputRestart && slices.Equal(m.notes, []uint8{2}):
		core.PutMessage(&out.Send, core.MsgCommit, rm, core.Role{Kind: core.Client, ID: 1}, tx, members)
	case m.Machine.Step(in, out) == nil && slices.ContainsFunc(out.Records, isCommit):
		core.PutMessage(&out.Send, core.MsgAskState, g.To, rm, tx, members)
	}
	return true
}

func isCommit(r core.Record) bool {
	return r.Type == core.RecordOutcome && r.Val == core.Committed
}

// announcesEarly is a transaction manager that does not wait for the sync of its decision.
func announcesEarly(_ *core.Layout, in *core.Input, out *core.Output) {
	if in.Type == core.InputMessage && in.Msg.To.Kind == core.TM {
		out.Send, out.Gated = append(out.Send, out.Gated...), out.Gated[:0]
	}
}

// answersEarly is a resource manager that reports a commit to its client as soon as it has voted.
func answersEarly(_ *core.Layout, in *core.Input, out *core.Output) {
	if m := &in.Msg; in.Type == core.InputMessage && m.Type == core.MsgVote && m.To.Kind == core.RM {
		client := core.Role{Kind: core.Client, ID: 1}
		core.PutMessage(&out.Send, core.MsgCommit, m.To, client, m.Tx, m.Members)
	}
}

// Each of these bugs lies in what a reduction or the normalization of a part omits.
func TestReductionsHideNoBug(t *testing.T) {
	twoPC := twophase.Protocol{}
	for _, w := range []struct {
		protocol core.Protocol
		size     Size
		want     checker.Property
	}{
		{&mutant{twoPC, announcesEarly}, Size{RMs: 1}, checker.Linearizability},
		{&mutant{twoPC, announcesEarly}, Size{RMs: 1, Deaths: 1}, checker.Durability},
		{&annotated{twoPC, announcesAfterSilentStep, nil}, Size{RMs: 1, Deaths: 1}, checker.Durability},
		{&mutant{twoPC, answersEarly}, Size{RMs: 1}, checker.Linearizability},
		{&annotated{twoPC, countsOwnMessages, []uint8{0, 1, 1, 1}}, Size{RMs: 1}, checker.Invariant},
		{
			&annotated{twoPC, readsSupersededRecord, []uint8{1, 2}},
			Size{RMs: 1, Crashes: 1},
			checker.Invariant,
		},
		{twoPC, Size{RMs: 1, Txns: 2, Deaths: 1}, checker.NonBlocking},
	} {
		for _, unreduced := range []bool{true, false} {
			c := newConfig(t, w.protocol, w.size)
			c.Unreduced, c.NonBlocking = unreduced, w.want == checker.NonBlocking
			r := visit(t, c)
			require.NotNil(t, r.Violation, "%v in %v with %s", w.want, w.size, r.Reduction)
			require.Equal(t, w.want, r.Violation.Property)
		}
	}
}

// The last crash must not sync the logs of other nodes: here the transaction manager's record is
// still unsynced after both crashes of the resource manager.
func TestLastCrashSyncsNoOtherLog(t *testing.T) {
	skipShortIf(t, true)
	p := &annotated{twophase.Protocol{}, answersAfterTwoRestarts, nil}
	r := visit(t, newConfig(t, p, Size{RMs: 1, Crashes: 2}))
	require.NotNil(t, r.Violation)
	require.Equal(t, checker.Linearizability, r.Violation.Property)
}
