package tla_test

import (
	"bytes"
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/tla"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
	"paxoscommit/specs"
)

var update = flag.Bool("update", false, "write the golden modules again")

// One transaction aborts, and one commits after a takeover. The schedule is run 13 of paxoscommit
// fuzz --rms 2 --acceptors 3 --leaders 1 --export-schedule.
func TestTracesMatchGoldenModules(t *testing.T) {
	text, err := os.ReadFile("testdata/two.schedule")
	require.NoError(t, err)
	s, err := harness.ParseSchedule("two.schedule", bytes.NewReader(text),
		[]core.Protocol{paxoscommit.Protocol{}})
	require.NoError(t, err)
	traces, result, err := tla.Traces(s)
	require.NoError(t, err)
	require.True(t, result.Passed(), "%v", result)
	var modules []byte
	proof := specs.NewProof()
	for i := range traces {
		require.NoError(t, proof.Check(&traces[i]))
		modules = append(modules, traces[i].Module("Trace")...)
	}
	if *update {
		require.NoError(t, os.WriteFile("testdata/two.tla", modules, 0o600))
	}
	golden, err := os.ReadFile("testdata/two.tla")
	require.NoError(t, err)
	require.Equal(t, string(golden), string(modules), "if the change is right, run: make generate")
}

// other is a protocol that happens to have the machines of Paxos Commit.
type other struct{ paxoscommit.Protocol }

func (other) Name() string { return "other" }

func TestOnlyPaxosCommitIsTraced(t *testing.T) {
	_, _, err := tla.Traces(&harness.Schedule{Config: harness.Config{Protocol: other{}}})
	require.ErrorIs(t, err, tla.ErrProtocol)
	require.ErrorContains(t, err, "not other")
}
