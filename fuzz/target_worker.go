package fuzz

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"paxoscommit/checker"
)

// If a worker of go test -fuzz takes ten seconds for one input, Go ends it, and does not say what
// it was doing. So a worker keeps to these times, from the start of an input. They decide how many
// runs it makes, and how much it says about a failure. Outside a worker nothing depends on the
// clock.
const (
	runStartDeadline = 1 * time.Second // no run begins after it
	runDeadline      = 3 * time.Second // the run that is under way ends without a verdict
	reportDeadline   = 7 * time.Second // the report of a failure must be ready
	replyDeadline    = 9 * time.Second // the worker must have answered
)

// hangPolls is after how many looks a machine counts as hanging, if it is still busy with one input
// although its world was stopped. Looks are lookEvery apart. On a busy computer they come late, and
// so may the machine.
const hangPolls = 12

// errDeadline means that the worker had too little time for an input. Nothing is known about it.
var errDeadline = errors.New("unknown: the input could not be checked within the 10 s limit of go " +
	"test -fuzz; the host is too busy")

// checkWithDeadline is check in a worker of go test -fuzz.
func (g *target) checkWithDeadline(t *testing.T, number uint64, reseeds []byte) {
	start, r := time.Now(), g.runner
	var run uint64
	var verdict checker.Verdict
	var err error
	late := r.withDeadline(start, runDeadline, func() {
		run, verdict, err = r.search(number, reseeds, func() bool { return time.Since(start) < runStartDeadline })
	})
	switch {
	case errors.Is(late, errDeadline):
		g.runner = newRunner(g.options) // the other one is still at work
		t.Skip(late)
	case late != nil:
		t.Fatal(late)
	case err != nil:
		t.Fatal(err)
	case verdict == checker.Unknown:
		t.Skip(errNotChecked)
	case verdict == checker.Violated:
		what := r.world.Violation().String()
		problem := g.explainWithDeadline(start, number, reseeds, run)
		if problem == "" {
			name, _, _ := strings.Cut(t.Name(), "/")
			t.Fatalf("%v\ngo test -fuzz left no time to minimize this failure. To see its trace: go test "+
				"-run '^%s$'", what, name)
		}
		t.Fatal(problem)
	}
}

// explainWithDeadline says how a run of an input fails, or "" if there is no time to shorten it.
func (g *target) explainWithDeadline(start time.Time, number uint64, reseeds []byte, run uint64) string {
	r := g.runner
	var problem string
	var err error
	late := r.withDeadline(start, reportDeadline, func() {
		problem, err = r.inputFailure(number, reseeds, run, &r.stop)
	})
	if errors.Is(late, errDeadline) {
		g.runner = newRunner(g.options) // the other one is still at work
	}
	switch {
	case late != nil || r.stop.Load():
		return ""
	case err != nil:
		return err.Error()
	}
	return problem
}

// withDeadline calls f. When the time last has passed since the start of the input, it stops the runner's
// world. Then f returns as soon as the machine returns from its input. If the machine does not, the
// error is ErrHangs, with the calls that it is in. If f is still at work when the worker must
// answer, the error is errLate.
func (r *runner) withDeadline(start time.Time, last time.Duration, f func()) error {
	r.stop.Store(false)
	done := spawn(f)
	polls := time.NewTicker(pollInterval)
	defer polls.Stop()
	memory := uint64(0)
	for stopped := 0; ; {
		select {
		case err := <-done:
			return err
		case <-polls.C:
		}
		if time.Since(start) > last {
			r.stop.Store(true)
			stopped++
		}
		var now runtime.MemStats
		runtime.ReadMemStats(&now)
		if memory == 0 {
			memory = now.HeapAlloc
		}
		if stopped > hangPolls || now.HeapAlloc > memory+maxGrowth {
			if calls := machineCalls(); calls != "" {
				return hangsIn(calls)
			}
		}
		if time.Since(start) > replyDeadline {
			return errDeadline
		}
	}
}

// hangsIn returns the ErrHangs of a machine that is in these calls.
func hangsIn(calls string) error {
	return fmt.Errorf("%w; Step does not return:\n%s", ErrHangs, calls)
}
