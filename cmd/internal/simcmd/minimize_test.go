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

func TestMinimizeShortestExplainsUnknown(t *testing.T) {
	code, stdout, stderr := app.Run(blocking, "minimize", "--shortest", "--max-states", "1", "-")
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, stderr, "there may be a shorter schedule: no violation in the first ")
	require.Contains(t, stdout, "\nend\n")

	inLog := strings.Replace(blocking, "opening 100\n", "opening 100 in-log\n", 1)
	s, err := harness.ParseSchedule("test", strings.NewReader(inLog), fuzz.Protocols())
	require.NoError(t, err)
	same, err := shortest(s, shortestStates)
	require.ErrorIs(t, err, errMaybeShorter)
	require.ErrorContains(t, err, "InLog is not supported")
	require.Same(t, s, same)
}

// blocking blocks two-phase commit. Two of its actions are enough, but minimization needs more than
// one replay to find that.
//
//go:embed testdata/blocks.schedule
var blocking string
