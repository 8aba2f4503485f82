// Package bugs measures how well simtest finds classic bugs of distributed systems. Each service has
// one, and a corrected twin. All run with default options.
package bugs

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/simtest"
)

var invocations = flag.Int("invocations", 0, "how often TestDetectionRate looks for each bug")

type service struct {
	name  string
	model any
	setup func(w *simtest.World, fixed bool)
	seed  int    // that shows the bug
	plan  string // as the failure of that seed has printed it
}

var services = []service{
	{name: "retry", model: counter, setup: retry, seed: 3},
	{name: "fsync", model: history.ModelRegister, setup: ackBeforeFsync, seed: 1},
	{name: "rename", model: history.ModelRegister, setup: renameWithoutDirSync, seed: 1},
	{name: "lease", model: counter, setup: leaseWithoutFencing, seed: 10},
	{name: "staleread", model: history.ModelRegister, setup: staleRead, seed: 23},
}

func (s service) find(t *testing.T, runs int) error {
	return simtest.Find(t, simtest.Options{Model: s.model, Runs: runs},
		func(w *simtest.World) { s.setup(w, false) })
}

func (s service) checkTwin(t *testing.T, runs int) {
	simtest.Check(t, simtest.Options{Model: s.model, Runs: runs},
		func(w *simtest.World) { s.setup(w, true) })
}

// TestBugIsFound begins at a seed that shows the bug. Should the scheduler hide it there, later
// seeds show it: at least one in a hundred does.
func TestBugIsFound(t *testing.T) {
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) {
			t.Setenv("SIMTEST_SEED", fmt.Sprint(s.seed))
			err := s.find(t, 3000)
			require.ErrorContains(t, err, "Illegal")
			t.Log(err)
		})
	}
}

// TestTwinPasses takes SIMTEST_RUNS=1000 for a full measurement.
func TestTwinPasses(t *testing.T) {
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) { s.checkTwin(t, 5) })
	}
}

func TestPastedTestPassesWithTwin(t *testing.T) {
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) {
			simtest.Replay(t, func(t *testing.T) { s.checkTwin(t, 0) }, "", s.plan)
		})
	}
}

var pastedPlan = regexp.MustCompile("(?s)simtest.Replay\\(.*?`(.*?)`")

// TestDetectionRate looks for each bug with 100 runs, from different seeds. Each plan that a failure
// prints must pass with the twin.
func TestDetectionRate(t *testing.T) {
	if *invocations == 0 {
		t.Skip("takes minutes: use -invocations=10")
	}
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) {
			found := 0
			for i := range *invocations {
				var plan []string
				t.Run(fmt.Sprint("bug", i), func(t *testing.T) {
					t.Setenv("SIMTEST_SEED", fmt.Sprint(1+1000*i))
					if err := s.find(t, 0); err != nil {
						require.ErrorContains(t, err, "Illegal")
						found, plan = found+1, pastedPlan.FindStringSubmatch(err.Error())
						t.Log(err)
					}
				})
				t.Run(fmt.Sprint("twin", i), func(t *testing.T) {
					if plan == nil && !isChild() {
						t.Skip("the bug was not found")
					}
					simtest.Replay(t, func(t *testing.T) { s.checkTwin(t, 0) }, "", append(plan, "", "")[1])
				})
			}
			if !isChild() {
				t.Logf("%s: found in %d of %d invocations", s.name, found, *invocations)
				require.GreaterOrEqual(t, 10*found, 9**invocations)
			}
		})
	}
}

// isChild reports whether this process is one run. It runs only the subtest of that run.
func isChild() bool { return os.Getenv("SIMTEST_CHILD_PLAN") != "" }
