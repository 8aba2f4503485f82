package cmd_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// The example exits, so it runs in a child process.
func TestExampleMainDefaultsToItsProtocol(t *testing.T) {
	const childVariable = "CMD_TEST_EXAMPLE"
	if os.Getenv(childVariable) != "" {
		os.Args = []string{"example", "explore", "--rms", "1"}
		ExampleMain()
		return
	}
	self, err := os.Executable()
	require.NoError(t, err)
	child := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"=1")
	out, err := child.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Regexp(t, "Holds: .* of mine ", string(out))
}
