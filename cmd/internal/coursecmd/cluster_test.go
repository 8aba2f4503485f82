package coursecmd

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paxoscommit/cmd/internal/simcmd"
	"paxoscommit/core"
	"paxoscommit/internal/cli"
	"paxoscommit/node/demo/cluster"

	"github.com/stretchr/testify/require"
)

// With mutant A18, an acceptor sends phase 2b before its record is synced. The checker detects that
// without a crash, because it knows the length of the log at the time of each send.
func TestClusterDetectsSendBeforeSync(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a mutant")
	}
	cmd := exec.CommandContext(t.Context(), buildProgram(t), "cluster", "--mutant", "A18",
		"--faults=false",
		"--slow-disk", "100ms", "--clients", "32", "--for", "1s", "--round", "1s", "--json")
	out, err := cmd.Output()
	require.Error(t, err)
	require.Equal(t, cli.ExitViolated, cmd.ProcessState.ExitCode())
	var result struct{ Verdict, Property, Logs string }
	require.NoError(t, json.Unmarshal(out, &result))
	require.Equal(t, "violated", result.Verdict)
	// A client can then be told of a commit that is not durable yet, which breaks Linearizability.
	require.Contains(t, []string{
		"Agreement", "Consistency", "Validity", "Durability", "Linearizability",
	}, result.Property)
	defer os.RemoveAll(filepath.Dir(result.Logs))
	require.DirExists(t, result.Logs)
}

func TestClusterReportListsOnlyPresentRoles(t *testing.T) {
	var f clusterFlags
	f.protocol, f.config.Sizes = "2pc", core.Sizes{RMs: 3, TMs: 1}
	var out bytes.Buffer
	f.mutant = simcmd.MutantFlags{ID: "T01", Title: "the decision is told"}
	require.NoError(t, f.write(&out, &cluster.Report{Begun: 1}))
	require.Contains(t, out.String(), " 2pc: 3 resource managers, 1 transaction manager\n")
	require.Contains(t, out.String(), "begun          1 transaction\n")
	require.Contains(t, out.String(), "mutant         T01, the decision is told: survived\n")
}
