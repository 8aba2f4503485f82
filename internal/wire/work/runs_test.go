package work_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/internal/wire"
	"paxoscommit/internal/wire/work"
)

// Simulated processes hand messages to one another as they are. Here each message of many runs,
// with the work of its transaction, goes over the wire of real nodes too, and must come out as it
// went in.
func TestSimulatedMessagesRoundTrip(t *testing.T) {
	sent, runs := 0, 200
	if testing.Short() {
		runs = 40
	}
	for _, p := range fuzz.Protocols() {
		o := fuzz.Options{Protocol: p, Faults: fuzz.AllFaults}
		for run := range uint64(runs) {
			o.Seed = run
			s, err := o.Schedule(0)
			require.NoError(t, err)
			if s.Config.Txns[0].Members.Len() > 8 {
				continue // observing each step would take seconds
			}
			check := func(m *core.Message) {
				e := work.Message{Msg: *m}
				for i := range s.Config.Txns {
					if s.Config.Txns[i].ID == m.Tx {
						e.Work = s.Config.Txns[i].Work
					}
				}
				l, _, err := wire.Parse(work.Encode("n1", "n2", &e))
				require.NoError(t, err)
				got, err := work.Parse(l.Body)
				require.NoError(t, err, "%v", m)
				require.True(t, e == got, "%v %v comes back as %v %v", m, e.Work, &got.Msg, got.Work)
				sent++
			}
			harness.ReplaySteps(s, func(step *harness.Step) {
				for i := range step.Sent {
					check(&step.Sent[i])
				}
			})
		}
	}
	require.Greater(t, sent, 50*runs)
}
