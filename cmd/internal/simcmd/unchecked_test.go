package simcmd

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/observed/observedtest"

	"github.com/stretchr/testify/require"
)

var (
	hiddenStore = observedtest.Store{}
	shownStore  = observedtest.Store{LogsVotes: true, SendsPhase2b: true, SendsVotes: true}
	fuzzStore   = []string{"fuzz", "--runs=50", "--faults=refusals"}
)

func TestCommandsNameTheUncheckedProperties(t *testing.T) {
	for _, args := range [][]string{
		fuzzStore, slices.Concat(fuzzStore, []string{"--brief"}), {"explore", "--rms=1"},
	} {
		text := newApp(hiddenStore).Exits(t, cli.ExitHolds, "", args...)
		require.Len(t, regexp.MustCompile(`[Nn]ot checked:? +Agreement, `).FindAllString(text, -1), 1)
		require.Regexp(t, `[Nn]ot checked:? +Durability, `, text)
		require.Contains(t, text, "Bal and Votes")
		require.NotRegexp(t, `(?m)^  (agreement|durability|invariant) |only with a cause`, text)

		text = newApp(shownStore).Exits(t, cli.ExitHolds, "", args...)
		require.NotRegexp(t, `Agreement|Durability`, text)
	}
	require.Regexp(t, `(?s)\n  agreement .*only with a cause\n  durability `,
		newApp(shownStore).Exits(t, cli.ExitHolds, "", fuzzStore...))
}

func TestJSONNamesTheUncheckedProperties(t *testing.T) {
	for _, args := range [][]string{fuzzStore, {"explore", "--rms=1"}} {
		for p, isHidden := range map[observedtest.Store]bool{hiddenStore: true, shownStore: false} {
			var o struct {
				NotChecked []string `json:"not_checked"`
			}
			text := newApp(p).Exits(t, cli.ExitHolds, "", slices.Concat(args, []string{"--json"})...)
			require.NoError(t, json.Unmarshal([]byte(text), &o))
			require.Equal(t, isHidden, strings.HasPrefix(o.NotChecked[0], "Agreement, because "), text)
		}
	}
}

func TestMergeKeepsWhatThePartsHaveObserved(t *testing.T) {
	app := newApp(shownStore)
	part := app.Exits(t, cli.ExitHolds, "", slices.Concat(fuzzStore, []string{"--part=0/1"})...)
	require.Contains(t, app.Exits(t, cli.ExitHolds, part, "merge", "-"), "\n  agreement ")

	older := regexp.MustCompile(`,\s*"Observed":\s*\{[^}]*\}`).ReplaceAllString(part, "")
	text := app.Exits(t, cli.ExitHolds, older, "merge", "-")
	require.NotContains(t, text, "\n  agreement ")
	require.Contains(t, text, "Not checked: Agreement, because the parts come from a version")
}
