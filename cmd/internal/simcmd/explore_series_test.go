package simcmd

import (
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/fuzz"
	"paxoscommit/fuzz/mutants/variants"
	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

func TestDefaultModelsOfBuiltInProtocolsHold(t *testing.T) {
	if testing.Short() {
		t.Skip("large models")
	}
	for _, p := range fuzz.Protocols() {
		o := object(t, cli.ExitHolds, "explore", "--protocol", p.Name())
		require.NotEmpty(t, o["models"])
		for _, m := range o["models"].([]any) {
			require.Equal(t, "holds", m.(map[string]any)["verdict"], m)
		}
	}
}

func TestVerdictOfSeriesCoversOnlyFinishedModels(t *testing.T) {
	args := []string{"explore", "--protocol", "2pc", "--max-states", "2000"}
	o := object(t, cli.ExitHolds, args...)
	require.Equal(t, "2pc rms=1; rms=2 takeovers=1 refusals=1 non-blocking", o["world"])
	require.Len(t, o["models"], 5)
	require.Equal(t, false, o["complete"])

	text := app.Exits(t, cli.ExitHolds, "", args...)
	require.Contains(t, text, "of only 2 of 5 small models")
	require.Regexp(t, "incomplete +rms=2 takeovers=1 crashes=1", text)
	require.Contains(t, text, "add --crashes 1")
	require.NotContains(t, text, "add --refusals 1")

	code, _, _ := app.Run("", "explore", "--protocol", "2pc", "--max-states", "2")
	require.Equal(t, cli.ExitUnknown, code)
}

func TestSavedScheduleWithoutTransactionReplays(t *testing.T) {
	t.Chdir(t.TempDir())
	app := newApp(variants.TwoPhase{Elects: true, CommitsLate: true})
	require.Contains(t, app.Exits(t, cli.ExitViolated, "", "explore", "--save", "run"), "tx=c0.0")
	require.Contains(t, app.Exits(t, cli.ExitViolated, "", "replay", "run"), "Violated: Validity")
	require.Contains(t, app.Exits(t, cli.ExitHolds, "", "minimize", "--test", "run"), "tx=c0.0")
}

func TestSeriesAddsTheTimeoutsThatACommitNeeds(t *testing.T) {
	app := newApp(variants.TwoPhase{GroupCommit: true})
	text := app.Exits(t, cli.ExitHolds, "", "explore", "--max-states", "500")
	require.Regexp(t, "holds +rms=1 timeouts=1:", text)
}

func TestInterruptedSeriesIsUnknown(t *testing.T) {
	r := exploreResult{flags: &exploreFlags{
		known: fuzz.Protocols(), protocol: "2pc", changed: func(string) bool { return false },
	}}
	afterFirstModel := func(p mc.Progress) bool { return p.Distinct > 100 }
	require.NoError(t, r.exploreSeries(mc.Options{Progress: afterFirstModel}))
	require.Len(t, r.series, 2)
	require.Equal(t, mc.Unknown, r.stats.Verdict)
}
