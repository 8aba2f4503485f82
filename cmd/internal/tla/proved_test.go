package tla_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/tla"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/fuzz"
	"paxoscommit/internal/link"
	"paxoscommit/specs"
)

var proved = flag.Uint64("proved", 1000, "how many runs of each protocol to hold against the proof")

// Random runs take only steps that z3 proves safe, and take each of them. With Keep,
// as in the servers' protocol, databases are also restored, and servers replaced.
func TestEveryStepOfARunIsProved(t *testing.T) {
	for _, p := range []paxoscommit.Protocol{
		{}, {Faster: true}, {Keep: 1}, {Faster: true, Keep: 1}, link.Protocol(),
	} {
		t.Run(p.Name(), func(t *testing.T) {
			t.Parallel()
			o := &fuzz.Options{Protocol: p, Faults: fuzz.AllFaults}
			if p.Keep > 0 {
				o.Faults |= fuzz.Rewinds | fuzz.Replacements
			}
			proof := specs.NewProof()
			runs := *proved
			if testing.Short() {
				runs /= 10
			}
			actions, steps, events := 0, 0, map[specs.TraceType]int{}
			for run := range runs {
				o.Seed = run
				s, err := o.Schedule(0)
				require.NoError(t, err)
				if c := &s.Config; c.Layout.Roles() > 24 || len(c.Txns) > 16 {
					continue // tracing it would take seconds
				}
				traces, result, err := tla.Traces(s)
				require.NoError(t, err)
				actions += result.Steps
				for i := range traces {
					require.NoError(t, proof.Check(&traces[i]), "seed %d, %s", run, traces[i].Tx)
					steps += len(traces[i].Events)
					for _, e := range traces[i].Events {
						events[e.Type]++
					}
				}
			}
			t.Logf("%d actions showed %d steps of the protocol; each is proved", actions, steps)
			for e := specs.TraceVote; e <= specs.TraceOver; e++ {
				if e == specs.TraceForget && p == link.Protocol() {
					continue // no run is long enough for an eviction
				}
				require.True(t, events[e] > int(runs/10), "%v: %d", e, events[e])
			}
		})
	}
}
