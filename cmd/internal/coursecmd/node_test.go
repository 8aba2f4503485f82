package coursecmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

// A node fails if it cannot read its input or create its data directory.
func TestNodeReportsInputAndDirectoryErrors(t *testing.T) {
	dir, program := t.TempDir(), buildProgram(t)
	for _, tc := range []struct {
		stdin, data string
		code        int
		want        string
	}{
		{dir, filepath.Join(dir, "data"), cli.ExitUnknown, "standard input cannot be read"},
		{os.DevNull, program, cli.ExitUsage, "not a directory"},
	} {
		cmd := exec.CommandContext(t.Context(), program, "node", "--data", tc.data)
		stdin, err := os.Open(tc.stdin)
		require.NoError(t, err)
		cmd.Stdin = stdin
		out, err := cmd.CombinedOutput()
		require.Error(t, err)
		require.Equal(t, tc.code, cmd.ProcessState.ExitCode())
		require.Contains(t, string(out), tc.want)
	}
}
