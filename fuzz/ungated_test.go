package fuzz_test

import (
	"slices"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/fuzz/internal/require"
	"paxoscommit/harness"
)

// early is a protocol whose machines send gated messages without waiting for the sync.
type early struct{ core.Protocol }

func (e early) Unwrap() core.Protocol { return e.Protocol }

func (e early) New() core.Machine { return earlyMachine{e.Protocol.New()} }

type earlyMachine struct{ core.Machine }

func (m earlyMachine) CopyFrom(src core.Machine) { m.Machine.CopyFrom(src.(earlyMachine).Machine) }

func (m earlyMachine) Step(in *core.Input, out *core.Output) error {
	err := m.Machine.Step(in, out)
	out.Send, out.Gated = append(out.Send, out.Gated...), out.Gated[:0]
	return err
}

// The generated test must not require a message that arrives before its record is durable, because
// the fixed protocol cannot send it then.
func TestRegressionOfUngatedSendPassesAfterFix(t *testing.T) {
	tested := 0
	for _, p := range fuzz.Protocols() {
		for seed := range uint64(12) {
			o := fuzz.Options{Protocol: early{p}, Faults: fuzz.Withstands(p) &^ fuzz.Deaths, Seed: seed}
			c := fuzz.Campaign{Options: o, Runs: 1000, Workers: 1} // some protocols never fail
			r, err := c.Run(t.Context())
			require.NoError(t, err)
			if r.Failure == nil {
				continue
			}
			s := r.Failure.Schedule
			if i := slices.IndexFunc(s.Actions, func(l harness.Line) bool {
				return l.Action.Type == harness.Settle
			}); i >= 0 { // a replay settles once
				s.Actions = s.Actions[:i+1]
			}
			if harness.Replay(s).Violation == nil {
				continue
			}
			d := harness.Demand(s)
			d.Config.Protocol = p
			got := harness.Replay(d)
			require.True(t, got.Passed(), "%s, seed %d: %v", p.Name(), seed, got)
			tested++
		}
	}
	require.True(t, tested > 10, "%d", tested)
}
