package protocol_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness/explore"
	"paxoscommit/protocol"
)

// tidy is a two-phase commit that uses what the examples do not: maps, slices, durable shared
// state, and both ways to forget.
type tidy struct{ protocol.Defaults }

func (tidy) Name() string { return "tidy" }

func (tidy) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 3, TMs: 1}
}

func (tidy) New() core.Machine {
	c := &coordinator{votes: map[uint8]core.Value{}}
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: c, Shared: &counter{}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &relay{}})
}

type coordinator struct {
	votes   map[uint8]core.Value
	done    []uint8 // sorted
	outcome core.Value
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	asks := m.Type == core.MsgRequest || m.Type == core.MsgQuery
	client := core.Role{Kind: core.Client, ID: uint8(tx.ID().Origin)}
	switch {
	case tx.Finished() && asks:
		tx.Send(client, core.Message{Type: core.MsgForgotten})
	case tx.Finished():
		if m.Type == core.MsgVote {
			tx.Send(m.From, core.Message{Type: msgTooLate})
		}
	case c.outcome != core.NoValue:
		if i, ok := slices.BinarySearch(c.done, m.From.ID); m.Type == core.MsgDone && !ok {
			c.done = slices.Insert(c.done, i, m.From.ID)
		}
		if len(c.done) == tx.Members().Len() {
			tx.Finish()
		}
	case asks:
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	case m.Type == core.MsgVote:
		c.votes[m.From.ID] = m.Val
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
		if slices.Contains(slices.Collect(maps.Values(c.votes)), core.Aborted) {
			c.decide(tx, core.Aborted)
		} else if len(c.votes) == tx.Members().Len() {
			c.decide(tx, core.Committed)
		}
	}
}

func (c *coordinator) decide(tx *protocol.Tx, outcome core.Value) {
	c.outcome = outcome
	decisions := tx.Shared().State().(*counter)
	decisions.last = min(decisions.last+1, 2)
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Shared().Log(core.Record{Type: recordCounter, Low: decisions.last})
	tx.Disarm(core.TimerTakeOver)
	c.OnRestart(tx)
}

func (c *coordinator) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == core.TimerTakeOver {
		c.decide(tx, core.Aborted)
	} else {
		c.OnRestart(tx)
	}
}

func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.outcome = r.Val }

// OnRestart announces the outcome.
func (c *coordinator) OnRestart(tx *protocol.Tx) {
	m := core.Message{Type: core.OutcomeMsg(c.outcome)}
	tx.Broadcast(core.RM, tx.Members(), m)
	tx.Send(core.Role{Kind: core.Client, ID: uint8(tx.ID().Origin)}, m)
	tx.Arm(core.TimerRetry, core.Await{Kind: core.RM, IDs: tx.Members()})
}

var msgTooLate = core.Own[core.MsgType]("Too-late")

// relay is a participant that has a state only while it is in doubt.
type relay struct{ vote core.Value }

func (r *relay) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgVote, core.MsgFound:
		r.vote = m.Val
		r.OnTimer(tx, core.TimerRetry)
	case core.MsgRequest, core.MsgDone:
		tx.Send(tm1, m)
	case core.MsgPrepare:
		tx.Send(tx.Database(), m)
	case msgTooLate: // only a delayed prepare of an aborted transaction can still hold locks
		m.Type = core.MsgAbort
		fallthrough
	case core.MsgCommit, core.MsgAbort:
		r.vote = core.NoValue
		tx.Send(tx.Database(), m)
	default: // Check must not invent a message
		panic(m)
	}
	if r.vote == core.NoValue {
		tx.Forget()
	}
}

func (r *relay) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	tx.Send(tm1, core.Message{Type: core.MsgVote, Val: r.vote})
	tx.Arm(core.TimerRetry, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

func (r *relay) OnRecord(*protocol.Tx, core.Record) {}

func TestProtocolThatForgetsPassesTheFuzzer(t *testing.T) {
	fuzz.Check(t, tidy{}, fuzz.Options{Faults: fuzz.AllFaults &^ fuzz.Deaths, CheckRuns: 3000})
}

// ordered is tidy with a false invariant, which only the keys of a map can refute.
type ordered struct{ tidy }

func (ordered) Invariant(machines []core.Machine) error {
	for tx, c := range protocol.States[*coordinator](machines) {
		if c.votes[1] == core.NoValue && len(c.votes) > 0 {
			return fmt.Errorf("rm1 is not the first to vote on %v", tx.ID())
		}
	}
	return nil
}

func TestModelCheckerSeesMapsAndSlices(t *testing.T) {
	run := func(p core.Protocol, size explore.Size) *explore.Report {
		c, err := explore.NewConfig(p, size)
		require.NoError(t, err)
		r, err := explore.Explore(c, mc.Options{})
		require.NoError(t, err)
		return r
	}
	r := run(tidy{}, explore.Size{RMs: 1})
	require.Equal(t, mc.Holds, r.Verdict, r.Violation)
	require.Equal(t, checker.Invariant, run(ordered{}, explore.Size{RMs: 2}).Violation.Property)
}

// panicking has an invariant that asks for a type that no role has.
type panicking struct{ tidy }

func (panicking) Invariant(machines []core.Machine) error {
	protocol.States[*branch](machines)(nil)
	return nil
}

func TestPanicInInvariantIsAViolation(t *testing.T) {
	c, err := explore.NewConfig(panicking{}, explore.Size{RMs: 1})
	require.NoError(t, err)
	r, err := explore.Explore(c, mc.Options{})
	require.NoError(t, err)
	require.Regexp(t, "panic: .*no role has.*protocol_test.go", r.Violation.String())
}

func TestModelCheckerStaysWithinLimits(t *testing.T) {
	c, err := explore.NewConfig(tidy{}, explore.Size{RMs: 1, Acceptors: 3})
	require.NoError(t, err)
	_, err = explore.Explore(c, mc.Options{})
	require.ErrorContains(t, err, "3 acceptors")
}

// impure runs the script, which can depend on more than the state.
type impure struct{ tidy }

func (impure) New() core.Machine {
	return protocol.NewMachine(protocol.RoleConfig{Kind: core.RM, PerTx: &scripted{}})
}

func TestNondeterminismIsBlamedOnTheHandler(t *testing.T) {
	calls := 0
	script = func(_ *protocol.Tx, s *scripted) { calls++; s.a = []int{calls} }
	o := fuzz.Options{Protocol: impure{}}
	require.ErrorContains(t, o.Admit(t.Context()), "a handler is not deterministic")
}
