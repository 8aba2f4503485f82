package coursetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxoscommit/checker"
)

// Config specifies which program to test, and for how long.
type Config struct {
	Command  []string // each process runs in its own directory, where it may keep files
	Roles    []string // the roles to test, from RoleNames; empty: all that it implements
	Restarts bool     // kill it with SIGKILL, and restart it in the same directory
	Seed     uint64
	// For is how long to keep starting new trials. A transaction in progress may always complete.
	For      time.Duration
	Dir      string
	Stderr   io.Writer
	patience time.Duration // response timeout for a fast program
	start    time.Duration // timeout for starting and answering init
}

// Report is the result of a test.
type Report struct {
	Games     int // trials as an acceptor
	Requests  int // requests in those trials
	Kills     int
	Votes     int // as a participant
	Txns      int // as a coordinator
	Committed int
	Aborted   int
	Elapsed   time.Duration
	Verdict   checker.Verdict
	Violation *checker.Violation
	Reason    string   // why the verdict is unknown
	Roles     []string // the roles that it implements
	Absent    []string // the roles that it lacks, each with the missing response
	Samples   []string // the course's samples that it fails, each with the difference
	Remarks   []string // surprising behavior that is not a violation
	Untested  []string // what the test could not cover
	Earlier   []string // earlier lines that the end of Talk contradicts
	Talk      []string // the transcript of the trial that failed or timed out
}

// roles lists the roles that a program can implement.
var roles = []struct {
	name string
	play func(*trial) error
}{
	{"acceptor", testAcceptor}, {"participant", testParticipant}, {"coordinator", testCoordinator},
}

// RoleNames returns the roles that a program can be tested in.
func RoleNames() (names []string) {
	for _, role := range roles {
		names = append(names, role.name)
	}
	return names
}

// Errors that end a trial.
var (
	errViolated = errors.New("coursetest: the program violated a property")
	errSilent   = errors.New("coursetest: the program does not respond")
	errAbsent   = errors.New("coursetest: the program does not implement this role")
	errStopped  = errors.New("coursetest: interrupted")
)

// Run gives a program the course's samples, and tests each role that it implements. The verdict is
// Unknown if the program implements no role, omits a required response, never commits or fails a
// sample, or if ctx is done. An error means that the program could not be run.
func Run(ctx context.Context, c Config) (*Report, error) {
	t := &test{
		ctx: ctx, config: c, begin: time.Now(), planned: map[string]bool{}, report: &Report{},
	}
	if t.config.patience == 0 {
		t.config.patience = 10 * time.Second // as long as in the course
	}
	if t.config.start == 0 {
		t.config.start = 30 * time.Second
	}
	err := t.run()
	r := t.report
	r.Elapsed = time.Since(t.begin)
	switch {
	case errors.Is(err, errViolated):
		r.Verdict = checker.Violated
	case errors.Is(err, errStopped):
		r.Reason = "interrupted before a verdict"
	case errors.Is(err, errSilent): // Reason names the missing response
	case err != nil:
		return r, err
	case len(r.Roles) == 0:
		r.Reason = "it answers init, but implements no role"
	case slices.Contains(r.Roles, "coordinator") && r.Committed == 0:
		r.Reason = fmt.Sprintf(
			"it has committed none of %d transactions, even when every participant voted yes", r.Txns)
	case len(r.Samples) > 0:
		r.Reason = "no violation " +
			"as " + strings.Join(r.Roles, ", ") + ", but it fails samples of the course"
	default:
		r.Verdict = checker.Holds
	}
	r.Untested = append(r.Untested, t.untested()...)
	return r, nil
}

// test is a call of Run.
type test struct {
	ctx     context.Context
	config  Config
	begin   time.Time
	report  *Report
	planned map[string]bool // the plans that were completed as intended
	inside  bool            // the program simulates participants and acceptors itself
	outside bool            // the test has acted as participants and acceptors
}

func (t *test) run() error {
	if err := t.samples(); err != nil {
		return err
	}
	r := t.report
	for i := uint64(0); i == 0 || !t.isOver(); i++ {
		for _, role := range roles {
			if len(t.config.Roles) > 0 && !slices.Contains(t.config.Roles, role.name) ||
				i > 0 && !slices.Contains(r.Roles, role.name) {
				continue
			}
			g := &trial{
				test: t, rng: rand.New(rand.NewPCG(t.config.Seed, i)), role: role.name,
				dir: filepath.Join(t.config.Dir, fmt.Sprint(role.name, i)),
			}
			err := g.run(role.play)
			if errors.Is(err, errViolated) || errors.Is(err, errSilent) {
				r.Talk = g.transcript
			}
			if err != nil && !errors.Is(err, errAbsent) {
				return err
			}
		}
		if len(r.Roles) == 0 {
			return nil
		}
	}
	return nil
}

// isOver reports whether the time for new trials has elapsed.
func (t *test) isOver() bool { return time.Since(t.begin) > t.config.For }

// untested lists what the test could not cover.
func (t *test) untested() (list []string) {
	if t.report.Verdict != checker.Holds {
		return nil
	}
	if !t.config.Restarts {
		list = append(list, "durability across a kill")
	}
	if !slices.Contains(t.report.Roles, "coordinator") {
		return list
	}
	if t.inside {
		return append(list, "whether its coordinator waits for a majority, and respects other "+
			"proposals: it simulates the acceptors itself")
	}
	var missing []string
	for _, p := range plans {
		if !t.planned[p.name] && (t.config.Restarts || !p.kill) {
			missing = append(missing, p.name)
		}
	}
	if len(missing) > 0 {
		list = append(list, "a coordinator's transaction with "+strings.Join(missing, "; with "))
	}
	return list
}

// run runs one trial in a new directory.
func (g *trial) run(play func(*trial) error) error {
	if err := os.MkdirAll(g.dir, 0o777); err != nil {
		return fmt.Errorf("coursetest: %w", err)
	}
	g.begun = time.Now()
	err := g.start()
	if err == nil {
		err = play(g)
	}
	if g.program != nil {
		g.program.stop()
	}
	if errors.Is(err, errViolated) {
		return err
	}
	return errors.Join(err, os.RemoveAll(g.dir))
}
