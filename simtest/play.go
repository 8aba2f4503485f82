package simtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxoscommit/internal/simtime"
)

// result is what came out of a run.
type result struct {
	Rule, Text string            // which rule was broken, and how; "" if none was
	Requests   []string          `json:"-"` // those that clients have begun, in order
	Notes      map[string]string // what clients asked in them, and what they were answered
	Exits      []string          // processes that have ended by themselves
	Processes  []string
	Hosts      []string // those of processes and clients
	Links      [][2]string
	Events     map[string]int
	Began      map[string]time.Duration // when the faults began that waited for an event
	output     string                   // what the processes have printed
}

// Each run has a process of its own. So it begins with fresh package variables, a panic or an exit
// is a failure like any other, and goroutines that are left behind disturb no other run. The
// process is this test again, with these variables.
const (
	envPlan = "SIMTEST_CHILD_PLAN"
	envDir  = "SIMTEST_CHILD_DIR"
)

// player has what it needs to run a test again.
type player struct {
	program string
	args    []string
	// standstill is how long the clock of a run may stand still.
	standstill time.Duration
	// end is when the last play must end. Soon after it go test ends the test, and would leave the
	// folder of a play behind.
	end time.Time
}

var errLate = errors.New("go test ends this test soon, and not all runs have been played: " +
	"raise its -timeout, or lower Options.Runs or SIMTEST_RUNS")

func newPlayer(t *testing.T) (*player, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	names := strings.Split(t.Name(), "/")
	for i := range names {
		names[i] = "^" + regexp.QuoteMeta(names[i]) + "$"
	}
	args := []string{"-test.run=" + strings.Join(names, "/"), "-test.timeout=5m"}
	for _, a := range os.Args[1:] {
		if !strings.HasPrefix(a, "-test.") {
			args = append(args, a)
		}
	}
	end, ok := t.Deadline()
	if !ok {
		end = time.Now().AddDate(1, 0, 0)
	}
	end = end.Add(-min(10*time.Second, time.Until(end)/2))
	// A simulated second takes some milliseconds, so a busy machine does not come near this.
	return &player{program, args, 30 * time.Second, end}, nil
}

// play runs a plan.
func (p *player) play(ctx context.Context, plan plan) (r result, err error) {
	ctx, cancel := context.WithDeadlineCause(ctx, p.end, errLate)
	defer cancel()
	dir, err := os.MkdirTemp("", "simtest")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, p.program, p.args...)
	// One core, and no garbage collection: both change the order of goroutines.
	// With -race each process would sleep for a second at its end.
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=1GiB", "GOTRACEBACK=all",
		"GORACE="+os.Getenv("GORACE")+" atexit_sleep_ms=0",
		"GODEBUG="+strings.TrimPrefix(os.Getenv("GODEBUG")+",randseednop=0", ","),
		envPlan+"="+plan.String(), envDir+"="+dir)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if _, err = cmd.StdinPipe(); err != nil { // the pipe ends when this process dies
		return r, err
	}
	cmd.WaitDelay = 5 * time.Second // a program that the service has started may keep them open
	if err = cmd.Start(); err != nil {
		return r, cmp.Or(context.Cause(ctx), err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	stands, err := p.watch(cmd, dir, ended)
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	r.output = output.String()
	if begun, err := os.ReadFile(filepath.Join(dir, "requests")); err == nil && len(begun) > 0 {
		r.Requests = strings.Split(strings.TrimSpace(string(begun)), "\n")
	}
	text, noResult := os.ReadFile(filepath.Join(dir, "result"))
	switch {
	case stands:
		r.Rule, r.Text = clockMoves, stoodStill(r.output)
	case noResult == nil:
		if err = json.Unmarshal(text, &r); r.Rule == testPasses {
			r.Text = "the test itself has failed:\n" + tail(r.output, 40)
		}
		return r, err
	case err == nil:
		return r, errors.New("the test has not come to its call of Check when it was run again:\n" +
			r.output)
	default:
		r.Rule, r.Text = crashed(r.output, err)
	}
	return r, nil
}

// clockMoves is a rule that takes half a minute to check, so a failure of it is not made shorter.
const clockMoves = "the clock moves on"

// testPasses is the rule that a process or client breaks with t.Errorf.
const testPasses = "the test passes"

// watch waits for the process, and ends it if its clock stands still.
func (p *player) watch(cmd *exec.Cmd, dir string, ended chan error) (stands bool, err error) {
	var size int64
	for last := time.Now(); ; {
		select {
		case err = <-ended:
			return false, err
		case <-time.After(p.standstill / 30):
		}
		if f, err := os.Stat(filepath.Join(dir, "clock")); err == nil && f.Size() > size {
			size, last = f.Size(), time.Now()
		}
		if time.Since(last) > p.standstill {
			if cmd.Process.Signal(syscall.SIGQUIT) != nil { // Windows has none
				_ = cmd.Process.Kill()
			}
			// With the files of the command overlay a loop without end is not interrupted.
			defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
			return true, <-ended
		}
	}
}

// playHere runs the plan that a player has given to this process.
func playHere(t *testing.T, o Options, setup func(*World)) error {
	plan, err := parsePlan(os.Getenv(envPlan))
	if err != nil {
		return err
	}
	rand.Seed(int64(plan.seed)) //nolint:staticcheck // most programs take their time-outs from there
	// The runtime would not show the stack of a goroutine that runs now.
	quit := make(chan os.Signal, 1)
	signal.Notify(quit, syscall.SIGQUIT)
	go func() {
		<-quit
		fmt.Println(simtime.Stacks())
		os.Exit(2)
	}()
	dir := os.Getenv(envDir)
	go func() { // the process that would remove the folder may die, for example in a panic
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = os.RemoveAll(dir)
		os.Exit(2)
	}()
	clock, err := os.Create(filepath.Join(dir, "clock"))
	if err != nil {
		return err
	}
	requests, err := os.Create(filepath.Join(dir, "requests"))
	if err != nil {
		return err
	}
	w := &World{
		plan: plan, length: o.Length, maxDown: o.MaxDown, root: dir, requests: requests,
		exits: map[string]error{},
	}
	hadFailed := t.Failed()
	left := simtime.Bubble(t, func(*testing.T) {
		time.Sleep(time.Until(plan.day)) // certificates and ids are younger than the clock of a bubble
		var tick func()
		tick = func() {
			_, _ = clock.WriteString(".")
			time.AfterFunc(time.Second, tick)
		}
		tick()
		w.run(setup)
	})
	if w.rule == "processes end" && left != nil {
		w.text += "\nIts goroutines are here:\n\n" + shortStacks(left.Error())
	}
	if len(plan.faults) == 0 && len(w.exits) > 0 {
		w.fail("processes go on", "nothing has gone wrong, so each process should go on until its "+
			"context is done:")
	}
	if w.rule == "" {
		w.judge(o.Model)
	}
	if t.Failed() && !hadFailed { // which also explains a request that has not ended
		w.rule = testPasses
	}
	text, err := json.Marshal(w.result())
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "result"), text, 0o666)
}

func (w *World) result() result {
	r := result{Rule: w.rule, Text: w.text, Processes: w.processes, Hosts: w.names()}
	r.Notes = map[string]string{}
	r.Events, r.Began = w.sim.Events(), w.began
	for _, a := range r.Hosts {
		for _, b := range r.Hosts {
			if r.Events["dial "+a+" to "+b] > 0 {
				r.Links = append(r.Links, [2]string{a, b})
			}
		}
	}
	for name, err := range w.exits {
		text := name + " has ended by itself"
		if err != nil {
			text += ": " + err.Error()
		}
		r.Exits = append(r.Exits, text)
	}
	for i, e := range w.history {
		id := e.String()
		note, asked := r.Notes[id]
		if !asked {
			note = "at " + e.at.Round(time.Millisecond).String() + ": "
		} else if !e.end {
			note += ", "
		}
		if !e.end {
			note += fmt.Sprint(e.input) + answerOf(w.history[i:], e.client)
		}
		r.Notes[id] = note
	}
	return r
}
