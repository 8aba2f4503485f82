package simcmd

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/show"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"
)

// drillSchedule returns the part of a drill that the debugger shows.
func drillSchedule(t *testing.T, s *drill.Scenario) *harness.Schedule {
	t.Helper()
	c, err := drill.NewConfig(core.Named(fuzz.Protocols(), s.Protocol), s.Sizes)
	require.NoError(t, err)
	r, err := drill.Run(c, s.When, s.Failure(c))
	require.NoError(t, err)
	r.Schedule.Actions = r.Schedule.Actions[:r.Told()]
	return r.Schedule
}

// colorAfter replays the run in which a node fails after a row, and returns its verdict as a color.
func colorAfter(p *show.Picture, row int, failure harness.Action) (color string) {
	w, s := p.World(row+1), &harness.Schedule{Config: p.Schedule.Config}
	take := func(a harness.Action) { s.Actions = append(s.Actions, harness.Line{Action: a}) }
	for _, a := range p.Before(row + 1) {
		take(a)
	}
	rejoins := failure.Type == harness.Cut && p.IsCutOff(failure.Node, row)
	if w.Violation() != nil || rejoins || !w.Up(failure.Node) || !drill.Take(w, take, failure) {
		return ""
	}
	drill.Continue(w, p.Before(row+1), take)
	run := show.New(s, core.TxID{})
	if run.Result.Violation != nil {
		return "split"
	}
	for _, rm := range run.InDoubt() {
		if s.Config.Layout.NodeOf(rm) != failure.Node {
			return "doubt"
		}
		color = "alone"
	}
	return color
}

func TestShadingOfSVGAgreesWithReplay(t *testing.T) {
	shade := regexp.MustCompile(`class="(\w+)" data-node="(\d+)" data-from="(\d+)" data-to="(\d+)"`)
	file := filepath.Join(t.TempDir(), "run.svg")
	scenarios := drill.Scenarios()
	if testing.Short() {
		scenarios = scenarios[:3] // two-phase and three-phase commit
	}
	for _, scenario := range scenarios {
		s := drillSchedule(t, &scenario)
		p := show.New(s, core.TxID{})
		for _, name := range []string{"die", "cut"} {
			app.Exits(t, cli.ExitHolds, s.String(), "show", "--svg", file, "--what-if", name, "--to",
				"1000", "-")
			got, want := map[string]string{}, map[string]string{}
			for _, found := range shade.FindAllStringSubmatch(clitest.ReadFile(t, file), -1) {
				from, _ := strconv.Atoi(found[3])
				to, _ := strconv.Atoi(found[4])
				for row := from; row < to; row++ {
					got[fmt.Sprintf("n%s after %d", found[2], row)] = found[1]
				}
			}
			for row := range p.Rows {
				for n := core.NodeID(1); int(n) <= s.Config.Layout.Nodes; n++ {
					if color := colorAfter(p, row, show.Failures()[name].Of(n)); color != "" {
						want[fmt.Sprintf("%v after %d", n, row)] = color
					}
				}
			}
			require.Equal(t, want, got, "%s, %s", scenario.Title, name)
		}
	}
}

func TestWhatIfReportsProgress(t *testing.T) {
	p := show.New(drillSchedule(t, &drill.Scenarios()[0]), core.TxID{})
	var stderr strings.Builder
	analyze(p, show.Dies, 0, 15, output.NewProgressAfter(&stderr, 0))
	require.Contains(t, stderr.String(), "what-if: 0 of 15 steps\n")
}
