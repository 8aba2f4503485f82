package historycmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxoscommit/checker/history"
	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

// example is the path of a history in the tests of the checkers.
func example(name string) string {
	return filepath.Join("..", "..", "..", "checker", "history", "testdata", name+".jsonl")
}

// Each model's example in the help is a history that holds.
func TestHistoryHelpExamplesHold(t *testing.T) {
	help := app.Exits(t, cli.ExitHolds, "", "history", "--help")
	examples := map[string]string{}
	model := ""
	for line := range strings.Lines(help) {
		if rest, found := strings.CutPrefix(line, "Model "); found {
			model, _, _ = strings.Cut(rest, ":")
		}
		if strings.HasPrefix(line, `  {"process"`) {
			examples[model] += line
		}
	}
	for _, m := range history.Models() {
		model := m.String()
		if m.HasRule() {
			require.Contains(t, help, "\n  "+model+" ")
			examples[model] = ""
			continue
		}
		require.NotEmpty(t, examples[model], model)
		code, stdout, stderr := app.Run(examples[model], "history", "--model", model, "-")
		require.Equal(t, 0, code, stdout+stderr)
	}
	require.Len(t, examples, len(history.Models()))
}

func TestHistoryHelpIsDeterministic(t *testing.T) {
	_, first, _ := app.Run("", "history", "--help")
	_, again, _ := app.Run("", "history", "--help")
	require.Equal(t, first, again)
}

// writesAndReads is a history of n operations of one process, alternately a write and a read.
func writesAndReads(n int) string {
	var b strings.Builder
	for i := range n {
		f, arg, answer := "write", fmt.Sprint(i), fmt.Sprint(i)
		if i%2 == 1 {
			f, arg, answer = "read", "null", fmt.Sprint(i-1)
		}
		for j, event := range []string{"invoke", "ok"} {
			value := []string{arg, answer}[j]
			fmt.Fprintf(&b, `{"process":0,"type":%q,"f":%q,"value":%s,"time":%d}`+"\n", event, f,
				value, 2*i+j)
		}
	}
	return b.String()
}

// A history of 100,000 events gets a verdict. The checkers' benchmarks measure the speed.
func TestHistoryOfAHundredThousandEvents(t *testing.T) {
	text := writesAndReads(50_000)
	code, stdout, _ := app.Run(text, "history", "-")
	require.Equal(t, 0, code)
	require.Contains(t, stdout, "by the zone algorithm")
	stale := text[:strings.LastIndex(text, `"value":`)] + `"value":0,"time":100000}`
	code, stdout, _ = app.Run(stale, "history", "-")
	require.Equal(t, 1, code)
	require.Contains(t, stdout, `longest linearizable prefix, 4 operations:
  line 1: process 0: write 0  (from 0 to 1)
  line 3: process 0: read -> 0  (from 2 to 3)
  line 5: process 0: write 2  (from 4 to 5)
  line 7: process 0: read -> 2  (from 6 to 7)
the state is then register=2, and this operation cannot be linearized:
  line 99999: process 0: read -> 0  (from 99998 to 100000)
`)
}

// A read sees a value whose write the checker dropped long before. A file is read a second time to
// find the write. Standard input cannot be read again.
func TestHistoryExplainsAVeryStaleRead(t *testing.T) {
	if testing.Short() {
		t.Skip("checks 136,000 events twice")
	}
	text := writesAndReads(68_000) // Just enough for pruning to begin.
	text += `{"process":1,"type":"invoke","f":"read","value":null,"time":300000}` + "\n" +
		`{"process":1,"type":"ok","f":"read","value":2,"time":300001}` + "\n"
	code, stdout, _ := app.Run(text, "history", "-")
	require.Equal(t, cli.ExitViolated, code)
	require.Contains(t, stdout, "then register=null (older writes were pruned), and this")
	file := filepath.Join(t.TempDir(), "stale.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o666))
	code, stdout, _ = app.Run("", "history", file)
	require.Equal(t, cli.ExitViolated, code)
	require.Contains(t, stdout, "line 5: process 0: write 2  (from 4 to 5)\n")
	require.Contains(t, stdout, "line 136001: process 1: read -> 2  (from 300000 to 300001)\n")
	require.NotContains(t, stdout, "pruned")
}

// The nodes of a Maelstrom g-set gossip, so a stale read is no violation. Only the run directory
// identifies the workload.
func TestHistoryDetectsGSetFromDirectory(t *testing.T) {
	text := clitest.ReadFile(t, filepath.Join("..", "..", "..", "checker", "history", "testdata",
		"workloads", "g-set.edn"))
	store := t.TempDir()
	for workload, want := range map[string]int{"g-set": cli.ExitHolds, "set": cli.ExitViolated} {
		run := filepath.Join(store, workload, "20260101T000000")
		require.NoError(t, os.MkdirAll(run, 0o777))
		require.NoError(t, os.WriteFile(filepath.Join(run, "history.edn"), []byte(text), 0o666))
		latest := filepath.Join(store, "latest-"+workload)
		require.NoError(t, os.Symlink(run, latest))
		app.Exits(t, want, "", "history", latest)
	}
}

var app = clitest.New(Commands)

func TestDefaultLevelSuitsEveryModelInEitherSpelling(t *testing.T) {
	exits := func(code int, level string) {
		app.Exits(t, code, "", "history", "--model", "bank", "--level", level, example("bank-overdrawn"))
	}
	exits(cli.ExitViolated, "strict serializable")
	exits(cli.ExitViolated, "strict-serializable")
	exits(cli.ExitUsage, "serializable")
}
