package variants

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"paxoscommit/fuzz"

	"github.com/stretchr/testify/require"
)

// FuzzLateOutage is the target of TestSavedInputOfALateOutageFailsWithAndWithoutFuzzing.
func FuzzLateOutage(f *testing.F) {
	pool, _ := strconv.Atoi(os.Getenv("LEAKED_POOL"))
	fuzz.Target(f, fuzz.Options{Protocol: gated{leaksPool: pool}, Faults: fuzz.Crashes})
}

// The outage begins after 30 commits, which only a small sample of the runs reaches.
func TestSavedInputOfALateOutageFailsWithAndWithoutFuzzing(t *testing.T) {
	if testing.Short() {
		t.Skip("minimizes two long runs")
	}
	self, err := os.Executable()
	require.NoError(t, err)
	dir, saved := t.TempDir(), filepath.Join("testdata", "fuzz", "FuzzLateOutage", "saved")
	require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(saved)), 0o700))
	const input = "go test fuzz v1\nuint64(77)\n[]byte(\"\")\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, saved), []byte(input), 0o600))
	run := func(pool string, args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), self, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "LEAKED_POOL="+pool)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, args := range [][]string{
		{"-test.run=FuzzLateOutage/saved"},
		{"-test.run=^$", "-test.fuzz=FuzzLateOutage", "-test.fuzztime=1x", "-test.fuzzcachedir=cache"},
	} {
		out, err := run("30", args...)
		require.Error(t, err, out)
		require.Contains(t, out, "unavailable after faults stopped")
		out, err = run("0", args...)
		require.NoError(t, err, out)
	}
}
