package simcmd

import (
	"encoding/json"
	"strings"
	"testing"

	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

// matrixOf returns the matrix rows of one variant: the message, the participants' states if the
// coordinator crashes before it, and their states if rm2 is partitioned.
func matrixOf(t *testing.T, rules string) [][3]string {
	t.Helper()
	protocol, _, _ := strings.Cut(rules, ",")
	stdout := app.Exits(t, cli.ExitHolds, "", "drill", "matrix", "--json", "--protocol", protocol)
	var rows [][3]string
	for line := range strings.Lines(stdout) {
		var a drillRow
		require.NoError(t, json.Unmarshal([]byte(line), &a))
		name := a.Protocol
		if a.Option != "" {
			name += ", " + a.Option
		}
		if name != rules {
			continue
		}
		if a.Failure == "coordinator-dies" {
			rows = append(rows, [3]string{a.Before})
		}
		row := &rows[len(rows)-1]
		require.Equal(t, row[0], a.Before)
		text := strings.Join(a.RMs, " ")
		if a.Splits {
			text += " SPLIT"
		}
		if a.Failure == "coordinator-dies" {
			row[1] = text
		} else {
			require.Equal(t, "2", a.Far)
			row[2] = text
		}
	}
	return rows
}

func TestReplicationAndPaxosCommitNeverBlockOnTheCoordinator(t *testing.T) {
	for _, rules := range []string{"paxos-commit", "faster-paxos-commit", "replicated-2pc"} {
		rows := matrixOf(t, rules)
		require.GreaterOrEqual(t, len(rows), 11, rules)
		waited := false
		for _, row := range rows {
			require.NotContains(t, row[1], "blocks", "%s before %s", rules, row[0])
			require.NotContains(t, row[1]+row[2], "SPLIT", "%s before %s", rules, row[0])
			near, far, _ := strings.Cut(row[2], " ")
			require.Contains(t, []string{"commits", "aborts"}, near, "%s before %s", rules, row[0])
			waited = waited || far == "blocks"
		}
		require.True(t, waited, "%s: rm2 must wait at some time", rules)
	}
}
