package simcmd

import (
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"
	"paxoscommit/specs"

	"github.com/stretchr/testify/require"
)

func TestReplayWritesATraceOfEachTransaction(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tla")
	stdout := app.Exits(t, cli.ExitHolds, lateVote, "replay", "-", "--tla", dir)
	require.Contains(t, stdout, "  c1.1           5 events, all steps of the proved specification\n")
	module := clitest.ReadFile(t, filepath.Join(dir, "Trace_c1_1.tla"))
	require.Contains(t, module, `  [type |-> "phase1a", bal |-> 1, at |-> "step 6: sync n3"],`)
	for _, name := range append(specs.TraceModules(), "Trace_c1_1.cfg") {
		require.FileExists(t, filepath.Join(dir, name))
	}
}

func TestFailedWriteOfTracesHidesNoViolation(t *testing.T) {
	const schedule = "../../../harness/testdata/lost-write.schedule"
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	code, stdout, stderr := app.Run("", "replay", schedule, "--tla", file)
	require.Equal(t, cli.ExitViolated, code, stderr)
	require.Contains(t, stdout, "Violated: Agreement")
	require.Contains(t, stderr, "mkdir")
}
