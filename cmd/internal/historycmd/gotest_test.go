package historycmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

// Two generated tests compile in one directory, beside the user's own package.
func TestGeneratedTestsShareAPackage(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the generated tests")
	}
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "shop.go"), []byte("package shop\n"), 0o666))
	app.Exits(t, cli.ExitViolated, "", "history", "--go-test",
		filepath.Join(dir, "stale_read_test.go"), example("register-stale-read"))
	app.Exits(t, cli.ExitViolated, staleReadThenReadSkew, "history", "--level", "snapshot-isolation",
		"--go-test", filepath.Join(dir, "a-b_test.go"), "-")
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	overlay := filepath.Join(root, "checker", "overlaid") // As if dir were in this module.
	replace := `{"Replace":{`
	for i, name := range []string{"shop.go", "stale_read_test.go", "a-b_test.go"} {
		if i > 0 {
			replace += ","
		}
		replace += `"` + filepath.Join(overlay, name) + `":"` + filepath.Join(dir, name) + `"`
	}
	file := filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, os.WriteFile(file, []byte(replace+"}}"), 0o666))
	tests := filepath.Join(t.TempDir(), "tests")
	build := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-c", "-o", tests,
		"-overlay", file, "./checker/overlaid")
	build.Dir = root
	out, err := build.CombinedOutput()
	require.NoError(t, err, string(out))
	out, err = exec.CommandContext(t.Context(), tests, "-test.v").CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), "--- PASS: TestHistoryStaleRead ")
	require.Contains(t, string(out), "--- PASS: TestHistoryAB ")
}

// A stale read, which snapshot isolation allows, precedes the read skew.
const staleReadThenReadSkew = `0 :invoke :txn [[:append 1 1]]
0 :ok :txn [[:append 1 1]]
1 :invoke :txn [[:r 1 nil]]
1 :ok :txn [[:r 1 nil]]
0 :invoke :txn [[:append 2 1] [:append 3 1]]
1 :invoke :txn [[:r 2 nil] [:r 3 nil]]
1 :ok :txn [[:r 2 nil] [:r 3 [1]]]
0 :ok :txn [[:append 2 1] [:append 3 1]]
`

func TestGeneratedTestFollowsTheLevel(t *testing.T) {
	file := filepath.Join(t.TempDir(), "skew_test.go")
	app.Exits(t, 0, staleReadThenReadSkew, "history", "--level", "read-committed", "--go-test",
		file, "-")
	require.NoFileExists(t, file)
	app.Exits(t, cli.ExitViolated, staleReadThenReadSkew, "history", "--level", "snapshot-isolation",
		"--go-test", file, "-")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(text), "failure.At(history.SnapshotIsolation)")
	require.Contains(t, string(text), `["r",3,[1]]`)
	require.NotContains(t, string(text), `["r",1,`)
}
