package servercmd

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDeployedCommands: the files for systemd and Kubernetes, and the page for the person on call,
// use commands that exist, with flags that these commands have.
func TestDeployedCommands(t *testing.T) {
	call := regexp.MustCompile(`(?m)paxoscommit ((?:serve|status|outcome) -.*)$`)
	for file, want := range map[string]int{
		"../../deploy/paxoscommit@.service": 1, "../../deploy/kubernetes.yaml": 1,
		"../../docs/operations/runbook.md": 4,
	} {
		page, err := os.ReadFile(file)
		require.NoError(t, err)
		text := strings.ReplaceAll(string(page), "\\\n", " ")
		text = regexp.MustCompile(`args:\n +- serve`).ReplaceAllString(text, "paxoscommit serve")
		text = regexp.MustCompile(`\n +- --`).ReplaceAllString(text, " --")
		calls := call.FindAllStringSubmatch(text, -1)
		require.GreaterOrEqual(t, len(calls), want, file)
		for _, c := range calls {
			line := regexp.MustCompile("[`;].*").ReplaceAllString(c[1], "")
			line = regexp.MustCompile(`%i|\$\(NUMBER\)`).ReplaceAllString(line, "1")
			command, args, err := app().Find(strings.Fields(line))
			require.NoError(t, err)
			if !strings.Contains(line, "--help") {
				require.NoError(t, command.ParseFlags(args), "%s: %s", file, line)
			}
		}
	}
}
