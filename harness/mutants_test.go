package harness_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
)

// mutant is Paxos Commit with an injected bug: mutate modifies the output of each step.
type mutant struct {
	paxoscommit.Protocol
	name   string
	mutate func(in *core.Input, out *core.Output)
}

func (p *mutant) Name() string { return p.name }

func (p *mutant) New() core.Machine { return &mutantMachine{p.Protocol.New(), p.mutate} }

type mutantMachine struct {
	core.Machine
	mutate func(in *core.Input, out *core.Output)
}

func (m *mutantMachine) Step(in *core.Input, out *core.Output) error {
	err := m.Machine.Step(in, out)
	m.mutate(in, out)
	return err
}

// ungated sends gated messages without waiting for the sync.
func ungated() *mutant {
	return &mutant{name: "ungated", mutate: func(_ *core.Input, out *core.Output) {
		out.Send, out.Gated = append(out.Send, out.Gated...), nil
	}}
}

// abortsOnTimeout makes a leader abort on a timeout, without a ballot.
func abortsOnTimeout() *mutant {
	return &mutant{name: "abortsOnTimeout", mutate: func(in *core.Input, out *core.Output) {
		if in.Type == core.InputTimer && in.Timer.Kind == core.TimerTakeOver {
			out.Decided = append(out.Decided, core.Decision{
				Role: in.Timer.Role, Val: core.Aborted, Tx: in.Timer.Tx,
			})
		}
	}}
}

// panicsOnQuery panics on every query.
func panicsOnQuery() *mutant {
	return &mutant{name: "panicsOnQuery", mutate: func(in *core.Input, _ *core.Output) {
		if in.Type == core.InputMessage && in.Msg.Type == core.MsgQuery {
			panic("no answer")
		}
	}}
}

// withholdsOutcome never sends an outcome.
func withholdsOutcome() *mutant {
	return &mutant{name: "withholdsOutcome", mutate: func(_ *core.Input, out *core.Output) {
		kept := out.Send[:0]
		for _, m := range out.Send {
			if m.Type != core.MsgCommit && m.Type != core.MsgAbort {
				kept = append(kept, m)
			}
		}
		out.Send = kept
	}}
}

// panicsOnTwoMembers is panicsOnQuery for transactions with at least two members.
func panicsOnTwoMembers() *mutant {
	return &mutant{name: "panicsOnTwoMembers", mutate: func(in *core.Input, out *core.Output) {
		if in.Msg.Members.Len() > 1 {
			panicsOnQuery().mutate(in, out)
		}
	}}
}

// withholdsPromise makes acceptors never respond to phase 1a.
func withholdsPromise() *mutant {
	return &mutant{name: "withholdsPromise", mutate: func(_ *core.Input, out *core.Output) {
		out.Gated = slices.DeleteFunc(out.Gated, func(m core.Message) bool {
			return m.Type == core.MsgPhase1b
		})
	}}
}

func allMutants() []*mutant {
	return []*mutant{ungated(), abortsOnTimeout(), panicsOnQuery(), withholdsOutcome()}
}

// failure returns a random run that violates a property.
func failure(t testing.TB, p core.Protocol, seed uint64) *harness.Schedule {
	t.Helper()
	for i := range uint64(10_000) {
		rng := rand.New(rand.NewPCG(seed, i))
		s := &harness.Schedule{Config: randomConfig(t, p, rng)}
		w := harness.NewWorld(&s.Config)
		taken := func(a harness.Action) {
			s.Actions = append(s.Actions, harness.Line{Action: a})
		}
		randomRun(w, rng, taken)
		if v := w.Violation(); v != nil {
			s.Expect = v.Property
			return s
		}
	}
	require.Fail(t, "nothing failed")
	return nil
}

func randomConfig(t testing.TB, p core.Protocol, rng *rand.Rand) harness.Config {
	t.Helper()
	c := harness.Config{
		Protocol: p, Timing: harness.Asynchronous, Accounts: 3, Opening: 100,
		Budget: harness.Budget{
			harness.Drop: 2, harness.Duplicate: 2, harness.Refuse: 1, harness.Fire: 8,
			harness.Crash: 2, harness.Die: 1, harness.Cut: 2,
			harness.GiveUp: 1,
		},
	}
	l, err := core.NewLayout(core.Sizes{
		RMs: 1 + rng.IntN(3), Acceptors: 1 + 2*rng.IntN(2), Leaders: 1 + rng.IntN(3),
	})
	require.NoError(t, err)
	c.Layout = *l
	if rng.IntN(3) == 0 { // all on one node
		c.Layout = core.Layout{Sizes: l.Sizes}
		for _, k := range []core.RoleKind{core.RM, core.Acceptor, core.Leader} {
			for id := range c.Layout.Count(k) {
				c.Layout.Place(core.Role{Kind: k, ID: uint8(id + 1)}, 1)
			}
		}
	}
	c.Layout.Options = rng.Uint32N(4)
	for _, id := range []core.TxID{{Origin: 1, Seq: 1}, {Origin: 1, Seq: 2}, {Origin: 2, Seq: 1}} {
		account := func() bank.Account { return bank.Account(1 + rng.IntN(c.Accounts)) }
		w := bank.Work{From: account(), To: account(), Amount: 1 + rng.Int64N(120)}
		members := c.MembersOf(w)
		c.Txns = append(c.Txns, checker.Txn{ID: id, RM: members.First(), Members: members, Work: w})
	}
	require.NoError(t, c.Validate())
	return c
}

// randomRun takes random steps, mostly deliveries, and then runs the liveness phase.
func randomRun(w *harness.World, rng *rand.Rand, taken func(harness.Action)) {
	for range 200 {
		kind := harness.Begin + harness.ActionType(rng.IntN(int(harness.Settle-harness.Begin)))
		if rng.IntN(3) > 0 {
			kind = harness.Deliver
		}
		a, ok := w.Choose(kind, rng.Uint32())
		if !ok {
			continue
		}
		taken(a)
		if w.Apply(a) != nil || w.Violation() != nil {
			return
		}
	}
	w.Settle(taken)
}

// protocols are those that schedules may name in these tests.
func protocols() []core.Protocol {
	return []core.Protocol{paxoscommit.Protocol{}, paxoscommit.Protocol{Faster: true}}
}
