package simtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// runner runs plans in child processes.
type runner struct {
	test    *testing.T
	program string
	args    []string
	inputs  *inputs
	// maxStall is how long the virtual time of a run may stand still, in real time.
	maxStall time.Duration
	// end is when the last run must end. Soon after it go test ends the test, and would leave the
	// directory of a run behind.
	end time.Time
}

var errLate = errors.New("go test ends this test soon, and not all runs are done: " +
	"raise its -timeout, or lower Options.Runs or SIMTEST_RUNS")

// runPattern returns the -run flag of go test for one test alone.
func runPattern(test string) string {
	names := strings.Split(test, "/")
	for i := range names {
		names[i] = "^" + regexp.QuoteMeta(names[i]) + "$"
	}
	return strings.Join(names, "/")
}

// withoutTestFlags removes the flags of package testing, and their values.
func withoutTestFlags(args []string) (rest []string) {
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-test.") {
			rest = append(rest, args[i])
		} else if f := flag.Lookup(args[i][1:]); f != nil { // it has no "="
			if _, isBool := f.Value.(interface{ IsBoolFlag() bool }); !isBool {
				i++
			}
		}
	}
	return rest
}

func newRunner(t *testing.T) (*runner, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := []string{
		"-test.run=" + runPattern(t.Name()), "-test.timeout=5m",
		fmt.Sprint("-test.short=", testing.Short()),
	}
	args = append(args, withoutTestFlags(os.Args[1:])...)
	end, ok := t.Deadline()
	if !ok {
		end = time.Now().AddDate(1, 0, 0)
	}
	end = end.Add(-min(10*time.Second, time.Until(end)/2))
	// A virtual second takes some milliseconds, so a busy machine does not come near maxStall.
	return &runner{t, program, args, newInputs(), 30 * time.Second, end}, nil
}

// run runs a plan. With trace, the timeline has every message.
//
// What a process does after its crash is no failure: a real one would be gone. But Go cannot kill
// goroutines, and their panic or exit ends the whole child. So a suspect failure counts only if it
// recurs when crashed processes are frozen, and never learn of their crash.
func (p *runner) run(plan plan, trace bool) (result, error) {
	r, err := p.spawn(plan, trace, false)
	if err == nil && r.Rule != "" && r.IsSuspect {
		r, err = p.spawn(plan, trace, true)
		r.wasFrozen = true
	}
	if err != nil {
		return r, fmt.Errorf("simtest: %w", err)
	}
	return r, nil
}

func (p *runner) spawn(plan plan, trace, freeze bool) (r result, err error) {
	ctx, cancel := context.WithDeadlineCause(p.test.Context(), p.end, errLate)
	defer cancel()
	dir, err := os.MkdirTemp("", "simtest")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, p.program, append(p.inputs.flags(dir), p.args...)...)
	// One core, and no garbage collection: both change the order of goroutines.
	// With -race each process would sleep for a second at its end.
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=1GiB", "GOTRACEBACK=all",
		"GORACE="+os.Getenv("GORACE")+" atexit_sleep_ms=0",
		"GODEBUG="+strings.TrimPrefix(os.Getenv("GODEBUG")+",randseednop=0", ","),
		envPlan+"="+plan.String(), envDir+"="+dir, fmt.Sprint(envTrace, "=", trace),
		fmt.Sprint(envFreeze, "=", freeze))
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if _, err = cmd.StdinPipe(); err != nil { // the pipe ends when this process dies
		return r, err
	}
	cmd.WaitDelay = 5 * time.Second // a program that the service has started may keep them open
	if err = cmd.Start(); err != nil {
		return r, cmp.Or(context.Cause(ctx), err)
	}
	stalled, exit := p.watch(cmd, dir)
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	p.inputs.touch(dir)
	text, err := os.ReadFile(filepath.Join(dir, "journal"))
	if err != nil {
		return r, errors.New("the test did not reach its call of Check in the child process:\n" +
			tail(output.String(), 40))
	}
	r = readJournal(text)
	r.output = output.String()
	r.conclude(p.test.Name(), stalled, cmp.Or(exit, errExitZero))
	return r, nil
}

// watch waits for the child, and ends it if its virtual time stalls.
func (p *runner) watch(cmd *exec.Cmd, dir string) (stalled bool, exit error) {
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	var size int64
	for last := time.Now(); ; {
		select {
		case exit = <-ended:
			return false, exit
		case <-time.After(p.maxStall / 30):
		}
		if f, err := os.Stat(filepath.Join(dir, "clock")); err == nil && f.Size() != size {
			size, last = f.Size(), time.Now()
		}
		if size > 0 && time.Since(last) > p.maxStall { // outside the run, -test.timeout applies
			if cmd.Process.Signal(syscall.SIGQUIT) != nil { // Windows has none
				_ = cmd.Process.Kill()
			}
			// With the overlay an endless loop is not preempted.
			defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
			return true, <-ended
		}
	}
}
