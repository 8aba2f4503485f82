package protocol_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
	"paxoscommit/protocol"

	"github.com/stretchr/testify/require"
)

type note struct {
	spare int // always 0
	epoch int
	keys  []string
}

var (
	msgNote    = protocol.Message[note]{Type: core.Own[core.MsgType]("Note")}
	recordNote = protocol.Record[note]{Type: core.Own[core.RecordType]("Note")}
)

// fifo sends two notes that differ only in their bodies, and wrongly expects them in order.
type fifo struct{ tidy }

func (fifo) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.RM, Name: "sender", Shared: &sender{}},
		protocol.RoleConfig{Kind: core.TM, Name: "inbox", Shared: &inbox{}})
}

func (fifo) Invariant(machines []core.Machine) error {
	for tx, i := range protocol.States[*inbox](machines) {
		if !slices.IsSorted(i.epochs) {
			return fmt.Errorf("%v got %v", tx.Self(), i.epochs)
		}
	}
	return nil
}

type sender struct{ idle }

func (*sender) OnMessage(tx *protocol.Tx, _ core.Message) {
	for epoch := range 2 {
		tx.Broadcast(core.TM, core.SetOf(1), msgNote.With(note{0, epoch, []string{"#rm1"}}))
	}
}

type inbox struct {
	idle
	epochs []int
}

func (i *inbox) OnMessage(_ *protocol.Tx, m core.Message) {
	if m.Type == msgNote.Type && !slices.Contains(i.epochs, msgNote.Body(m).epoch) {
		i.epochs = append(i.epochs, msgNote.Body(m).epoch)
	}
}

func reordering(t *testing.T) *harness.Schedule {
	t.Helper()
	c, err := explore.NewConfig(fifo{}, explore.Size{RMs: 1})
	require.NoError(t, err)
	r, err := explore.Explore(c, mc.Options{})
	require.NoError(t, err)
	require.Equal(t, mc.Violated, r.Verdict)
	return r.Schedule
}

func TestTraceShowsBodyAndRoleNames(t *testing.T) {
	s := reordering(t)
	var trace strings.Builder
	require.Equal(t, "inbox1 got [1 0]", harness.Narrate(&trace, s).Violation.Detail)
	require.Contains(t, trace.String(), "sender is rm, inbox is tm")
	require.Contains(t, trace.String(),
		`deliver sender1->inbox1 Note {spare=0 epoch=1 keys=["#rm1"]}`)
	require.Contains(t, s.String(), `deliver rm1->tm1 Note tx=c0.0 {spare=0 epoch=1 keys=["\x23rm1"]}`)
}

func TestBodyOfAnEditedStructStillMatches(t *testing.T) {
	written := reordering(t).String()
	optional := strings.ReplaceAll(written, "deliver rm1", "? deliver rm1")
	for _, c := range []struct {
		old, replacement string
		ifRequired       checker.Verdict
	}{
		{"epoch=", "term=", checker.Violated},
		{"epoch=", "retries=9 term=", checker.Violated},
		{"spare=0 epoch=", "term=", checker.Violated},
		{"epoch=", "epoch=e", checker.Unknown}, // both notes match equally badly
		{"Note", "Memo", checker.Unknown},
		{` keys=["\x23rm1"]`, "", checker.Violated},
		{"epoch=1", "epoch=second", checker.Unknown},
		{`\x23`, "", checker.Unknown},
	} {
		for text, want := range map[string]checker.Verdict{
			written: c.ifRequired, optional: checker.Violated,
			strings.Replace(written, "begin", "? begin", 1): c.ifRequired,
		} {
			text = strings.ReplaceAll(text, c.old, c.replacement)
			s, err := harness.ParseSchedule("test", strings.NewReader(text), []core.Protocol{fifo{}})
			require.NoError(t, err)
			require.Equal(t, want, harness.Replay(s).Verdict(), text)
		}
	}
}

func TestMisusedBodyPanicsWithTheRemedy(t *testing.T) {
	handler := func(r core.Record) func() {
		return func() {
			newNode(t).step(message(rm1, txID(1)), func(tx *protocol.Tx, _ *scripted) { tx.Log(r) })
		}
	}
	for want, misuse := range map[string]func(){
		"the limit is 60000":     func() { msgNote.With(note{keys: make([]string, 20_000)}) },
		"is not plain data":      func() { protocol.Message[*int]{}.With(nil) },
		"Note was called for":    func() { msgNote.Body(core.Message{Type: core.MsgVote}) },
		"declaration's With":     func() { recordNote.Body(core.Record{Type: recordNote.Type}) },
		"is not from":            handler(core.Record{Type: recordNote.Type, Body: "text"}),
		"OnRecord never gets it": handler(core.Record{Type: core.RecordForget, Body: "{}"}),
	} {
		require.Contains(t, panicOf(misuse), want)
	}
}

func TestGeneratedTestDoesNotRequireASubstituteBody(t *testing.T) {
	s := reordering(t)
	last := &s.Actions[len(s.Actions)-1]
	last.Optional, last.Action.Msg.Body = true, "{epoch=7}"
	require.Contains(t, harness.Demand(s).String(), "? "+last.Action.String())
}

func TestTooManyAmbiguousBodiesAreUnknown(t *testing.T) {
	s := reordering(t)
	s.Actions = s.Actions[:3]
	s.Actions[2].Action.Type, s.Actions[2].Action.Msg.Body = harness.Duplicate, "{spare=0}"
	require.True(t, harness.Replay(s).Passed())
	s.Actions = append(s.Actions, slices.Repeat(s.Actions[2:], 10)...)
	r := harness.Replay(s)
	require.Equal(t, checker.Unknown, r.Verdict())
	require.Contains(t, r.String(), "from action 3 on, too many lines match")
}
