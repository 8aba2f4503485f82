package simcmd

import (
	"path/filepath"
	"testing"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

// Two-phase commit blocks without any mutant, so the process only needs to take itself for one.
func TestEveryOutputOfAMutantNamesIt(t *testing.T) {
	const tag, title = "\n# mutant T01 ", ">2pc with mutant T01 violates NonBlocking<"
	t.Chdir(t.TempDir())
	report := app.Exits(t, cli.ExitViolated, "", "fuzz", "--planted=T01", "--protocol=2pc",
		"--save=saved.schedule", "--export-schedule=whole.schedule")
	require.Contains(t, report, tag)
	app.Exits(t, cli.ExitHolds, "", "show", "--planted=T01", "--svg=shown.svg", "saved.schedule")
	app.Exits(t, cli.ExitHolds, "", "minimize", "--planted=T01", "--test", "--out=a_test.go",
		"saved.schedule")
	for file, want := range map[string]string{
		"saved.schedule": tag, "whole.schedule": tag, "a_test.go": tag,
		"saved.svg": title, "shown.svg": title,
	} {
		require.Contains(t, clitest.ReadFile(t, file), want, file)
	}
}

func TestRunOfAMutantSaysWhyItDivergesWithoutIt(t *testing.T) {
	const schedule = `paxoscommit schedule 13
# mutant T01
protocol 2pc
timing asynchronous
node n1 rm1 tm1
accounts 1 opening 0
txn c1.1 rm1 {"read":["a"]}
expect Durability
begin cl1
deliver tm1->rm1 commit tx=c1.1
end
`
	svg := filepath.Join(t.TempDir(), "run.svg")
	for _, args := range [][]string{{"replay", "-"}, {"show", "--svg", svg, "-"}} {
		code, _, stderr := app.Run(schedule, args...)
		require.Equal(t, cli.ExitUnknown, code, stderr)
		require.Contains(t, stderr, "--mutant T01")
	}
}
