package simcmd

import (
	_ "embed"
	"strings"
	"testing"

	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

func TestMinimizeShortestSaysWhyThereMayBeAShorterOne(t *testing.T) {
	code, stdout, stderr := app.Run(longWay, "minimize", "--shortest", "--max-states", "1", "-")
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, stderr, "there may be a shorter schedule: nothing breaks in the first ")
	require.Contains(t, stdout, "\nend\n")

	inLog := strings.Replace(longWay, "opening 100\n", "opening 100 in-log\n", 1)
	s, err := harness.ParseSchedule("test", strings.NewReader(inLog), fuzz.Protocols())
	require.NoError(t, err)
	same, err := shortest(s, shortestStates)
	require.ErrorIs(t, err, errUnsure)
	require.ErrorContains(t, err, "InLog is not supported")
	require.Same(t, s, same)
}

// Two actions are enough to block two-phase commit. To find that out takes more than one replay.
//
//go:embed testdata/blocks.schedule
var longWay string
