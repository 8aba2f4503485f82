package simcmd

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the pictures in docs/images")

// The pictures in docs/images match what the protocols do.
func TestDocumentationPicturesAreCurrent(t *testing.T) {
	dir := t.TempDir()
	for page, c := range map[string]struct{ drawn, command string }{
		"failures.svg": {"failures.svg", "drill matrix --svg " + filepath.Join(dir, "failures.svg")},
		"drill-1.svg":  {"1-2pc.svg", "drill 1 --save " + dir},
		"drill-3.svg":  {"3-3pc.svg", "drill 3 --save " + dir},
		"drill-5.svg":  {"5-paxos-commit.svg", "drill 5 --save " + dir},
		"commit.svg": {"commit.svg", "show --svg " + filepath.Join(dir, "commit.svg") +
			" --to 20 ../../../core/paxoscommit/testdata/scenarios/01-commit.schedule"},
		"take-over.svg": {"take-over.svg", "show --svg " + filepath.Join(dir, "take-over.svg") +
			" --to 40 ../../../core/paxoscommit/testdata/scenarios/02-leader-dies.schedule"},
	} {
		app.Exits(t, cli.ExitHolds, "", strings.Fields(c.command)...)
		drawn, err := os.ReadFile(filepath.Join(dir, c.drawn))
		require.NoError(t, err)
		page = filepath.Join("../../../docs/images", page)
		if *update {
			require.NoError(t, os.WriteFile(page, drawn, 0o644))
		}
		shown := clitest.ReadFile(t, page)
		require.True(t, shown == string(drawn),
			"%s is stale; run: make generate", page)
	}
}
