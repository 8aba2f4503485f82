//go:build unix

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const unitFile = "paxoscommit@.service"

// setting returns the value of a key in the unit, or "".
func setting(t *testing.T, key string) string {
	unit := strings.ReplaceAll(read(t, unitFile), "\\\n", " ")
	if m := regexp.MustCompile(`(?m)^` + key + `=(.*)$`).FindStringSubmatch(unit); m != nil {
		return m[1]
	}
	return ""
}

func TestUnitRestartsACrashButNotALostDisk(t *testing.T) {
	t.Parallel()
	extraFlags := ""
	c := newCluster(t, func(id int) []string {
		expand := strings.NewReplacer("%i", strconv.Itoa(id), "$EXTRA_FLAGS", extraFlags)
		return strings.Fields(expand.Replace(setting(t, "ExecStart")))[1:]
	}, strings.Fields(setting(t, "Environment"))...)
	c.awaitHealthy()
	noRestart := strings.Fields(setting(t, "RestartPreventExitStatus"))

	// The Go runtime handles SIGABRT like a fatal panic.
	require.NoError(t, c.servers[2].Process.Signal(syscall.SIGABRT))
	require.NotContains(t, noRestart, strconv.Itoa(c.wait(2).ExitCode()))
	c.start(2)
	c.awaitHealthy()

	c.loseDisk(3)
	c.start(3)
	require.Contains(t, noRestart, strconv.Itoa(c.wait(3).ExitCode()))
	extraFlags = "--replace"
	c.start(3)
	c.awaitHealthy()
}

func TestUnitPassesSystemdAnalyze(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	file := filepath.Join(t.TempDir(), "paxoscommit@1.service")
	unit := strings.Replace(read(t, unitFile), "/usr/local/bin/paxoscommit-ops", program, 1)
	require.NoError(t, os.WriteFile(file, []byte(unit), 0o644))
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", "verify", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), "paxoscommit@1.service") // unknown keys are only warnings
}
