package coursecmd

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/cmd/internal/coursetest"
	"paxoscommit/cmd/internal/simcmd"
	"paxoscommit/fuzz"
	"paxoscommit/internal/cli/clitest"
	"paxoscommit/node/demo/cluster"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

var app = clitest.New(func() []*cobra.Command { return Commands(fuzz.Protocols()) })

// buildProgram builds paxoscommit, and returns the path of the program.
func buildProgram(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "paxoscommit")
	out, err := exec.CommandContext(t.Context(), "go", "run", "-exec", "cp", "../../paxoscommit",
		program).CombinedOutput() // go run links a program once, and keeps it for the next time
	require.NoError(t, err, string(out))
	return program
}

func TestHelpDocumentsJSONFields(t *testing.T) {
	v := &checker.Violation{Property: checker.Agreement}
	f := &clusterFlags{json: true, mutant: simcmd.MutantFlags{ID: "A01"}}
	var b bytes.Buffer
	require.NoError(t, f.write(&b, &cluster.Report{
		Violation: v, Verdict: checker.Violated, Logs: "x", Reason: "x",
	}))
	require.NoError(t, f.writeExternal(&b, &coursetest.Report{
		Violation: v, Verdict: checker.Violated, Talk: []string{"x"}, Reason: "x",
	}))
	for line := range bytes.Lines(b.Bytes()) {
		var object map[string]any
		require.NoError(t, json.Unmarshal(line, &object))
		app.HelpDocuments(t, "cluster", object)
	}
}
