package fuzz

import (
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
)

// A worker has ten seconds per input. It must report a machine that hangs in the first run before
// then.
func TestWorkerReportsStackOfHungMachine(t *testing.T) {
	var free atomic.Bool
	r := newRunner(&Options{Protocol: stuck{free: &free, pause: time.Millisecond}, Seed: 1})
	ended := make(chan struct{})
	start := time.Now().Add(-runDeadline) // the deadline has already passed
	err := r.withDeadline(start, runDeadline, func() {
		defer close(ended)
		_, _ = r.search(1, nil, func() bool { return true })
	})
	free.Store(true)
	<-ended
	require.ErrorIs(t, err, ErrHangs)
	require.Contains(t, err.Error(), "hang_test.go:")
	require.True(t, runDeadline+hangPolls*pollInterval < replyDeadline-time.Second,
		"Go would kill the worker first")
}

// sleepy is a protocol whose machines sleep on each input.
type sleepy struct{ core.Protocol }

func (p sleepy) Unwrap() core.Protocol { return p.Protocol }

func (p sleepy) New() core.Machine { return &sleeper{p.Protocol.New()} }

type sleeper struct{ core.Machine }

func (m *sleeper) Step(in *core.Input, out *core.Output) error {
	time.Sleep(5 * time.Millisecond)
	return m.Machine.Step(in, out)
}

// A run that exceeds the worker's deadline ends without a verdict.
func TestWorkerReturnsUnknownAfterDeadline(t *testing.T) {
	r := newRunner(&Options{
		Protocol: sleepy{Protocols()[0]}, Faults: AllFaults, Clients: 15, Txns: 64,
	})
	verdict := checker.Holds
	require.NoError(t, r.withDeadline(time.Now().Add(-runDeadline), runDeadline, func() {
		v, err := r.search(1, nil, func() bool { return true })
		require.NoError(t, err)
		verdict = v
	}))
	require.Equal(t, checker.Unknown, verdict)
}

// The number of runs depends on steps rather than time, so it is the same on every host.
func TestInputWithLongRunsExecutesFewerRuns(t *testing.T) {
	r := newRunner(&Options{Protocol: Protocols()[0], Faults: AllFaults, Clients: 15, Txns: 8})
	runs := 0
	verdict, err := r.search(1, nil, func() bool { runs++; return true })
	require.NoError(t, err)
	require.Equal(t, checker.Holds, verdict)
	require.True(t, 0 < runs && runs < RunsOfInput, "%d runs", runs)
}
