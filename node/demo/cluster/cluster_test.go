package cluster

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/threephase"

	"github.com/stretchr/testify/require"
)

// build builds the command, with an overlay or without. go run links it once, and keeps it for the
// next time.
func build(t *testing.T, args ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "paxoscommit")
	args = append(append([]string{"run", "-exec", "cp"}, args...), "paxoscommit/cmd/paxoscommit",
		program)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Run())
	return program
}

func config(t *testing.T, program string) Config {
	t.Helper()
	return Config{
		Command: []string{program, "node"}, Protocol: paxoscommit.Protocol{},
		Sizes: core.Sizes{RMs: 2, Acceptors: 3, Leaders: 2}, Seed: 1, For: time.Millisecond,
		Round: 2 * time.Second, Clients: 3, Faults: true, Patience: time.Minute, Dir: t.TempDir(),
		Stderr:   io.Discard,
		Progress: func(Report) {},
	}
}

// runner is Run or RunCourse.
type runner func(context.Context, Config) (*Report, error)

// holds requires that some nodes were killed, and no property was violated.
func holds(t *testing.T, c Config, run runner) {
	t.Helper()
	r, err := run(t.Context(), c)
	require.NoError(t, err)
	require.Nil(t, r.Violation, "%v", r.Violation)
	require.Equal(t, checker.Holds, r.Verdict)
	require.Positive(t, r.Committed)
	require.Positive(t, r.Kills)
	require.Zero(t, r.InDoubt)
}

func TestRealProcessesHoldThroughKills(t *testing.T) {
	t.Parallel()
	holds(t, config(t, build(t)), Run)
}

// holdsWithoutFaults requires that nodes commit when there are no faults.
func holdsWithoutFaults(t *testing.T, c Config) {
	t.Helper()
	c.Faults, c.Clients, c.Round = false, 20, time.Second
	r, err := Run(t.Context(), c)
	require.NoError(t, err)
	require.Nil(t, r.Violation, "%v", r.Violation)
	require.Equal(t, checker.Holds, r.Verdict)
	require.Positive(t, r.Committed)
	require.Zero(t, r.Kills+r.Lost)
}

func TestRealProcessesAreMeasured(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs a cluster for seconds")
	}
	holdsWithoutFaults(t, config(t, build(t)))
}

// Three-phase commit sends values that the other protocols lack. A slow process can make it violate
// atomicity, so the test uses virtual time.
func TestThreePhaseCommitIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(disk) // a sync may be under way
		c := config(t, "")
		c.Protocol, c.Sizes = threephase.Protocol{}, core.Sizes{RMs: 3, TMs: 1}
		c.launch = inside(c.Protocol)
		holdsWithoutFaults(t, c)
	})
}

func TestUnexpectedNodeExitViolatesContract(t *testing.T) {
	c := config(t, "")
	c.Command = []string{"sh", "-c", "exit 3"}
	r, err := Run(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, checker.Violated, r.Verdict)
	require.Equal(t, checker.Contract, r.Violation.Property)
	require.Contains(t, r.Violation.Detail, "exited unexpectedly: exit status 3")
	require.DirExists(t, filepath.Dir(r.Logs))
}

func TestMissingProgramIsAnError(t *testing.T) {
	c := config(t, "/nonexistent/program")
	_, err := Run(t.Context(), c)
	require.ErrorContains(t, err, "no such file")
}

// After an interrupt the verdict is unknown, whatever the nodes do.
func TestInterruptedIsUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := config(t, "")
	c.Command = []string{"sh", "-c", "sleep 60"}
	total, err := Run(ctx, c)
	require.NoError(t, err)
	require.Equal(t, checker.Unknown, total.Verdict)
	require.Contains(t, total.Reason, "interrupted")
}
