package simcmd

import (
	"testing"

	"paxoscommit/cmd/internal/costs"
	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

func TestCostsMatchPublishedFormulas(t *testing.T) {
	for _, args := range [][]string{
		{"costs"},
		{"costs", "--rms", "2", "--faults", "2"},
		{"costs", "--rms", "1", "--faults", "0"},
		{"costs", "--options", "relayed"},
		{"costs", "--options", "relayed", "--faults", "3"},
	} {
		code, stdout, stderr := app.Run("", args...)
		require.Equal(t, cli.ExitHolds, code, "%v: %s", args, stdout)
		require.Empty(t, stderr)
		require.NotContains(t, stdout, "gives")
		require.NotContains(t, stdout, "not")
	}
}

func TestCostsReportFormulaMismatch(t *testing.T) {
	want := published("paxos-commit", costs.Apart, 5, 1)
	require.True(t, want.agrees(costs.Costs{Messages: 22, Delays: 5, Writes: 7, WriteDelays: 3}))
	require.False(t, want.agrees(costs.Costs{Messages: 23, Delays: 5, Writes: 7, WriteDelays: 3}))
	require.False(t, want.agrees(costs.Costs{Messages: 22, Delays: 6, Writes: 7, WriteDelays: 3}))
	require.Equal(t, "(N+1)(F+3)-2 gives 22", formatFormula(want.text, 23, want.messages))
	require.Equal(t, "6, not 5", formatCount(6, want.delays))
	require.True(t, published("unknown", costs.Apart, 5, 1).agrees(costs.Costs{Messages: 1}))
}
