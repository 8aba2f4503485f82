package core_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"
)

// BenchmarkCommit commits one transaction per iteration, from the client's request until every role
// has forgotten it. All nodes are in one process, and storage and databases respond at once, so
// nearly all time is spent in the state machines. With inflight=64 the client submits 64
// transactions before it waits.
func BenchmarkCommit(b *testing.B) {
	paxos := core.Sizes{RMs: 3, Acceptors: 3, Leaders: 1}
	for _, c := range []struct {
		protocol core.Protocol
		sizes    core.Sizes
		inFlight int
	}{
		{paxoscommit.Protocol{}, paxos, 1},
		{paxoscommit.Protocol{}, paxos, 64},
		{paxoscommit.Protocol{Faster: true}, paxos, 1},
		{paxoscommit.Protocol{Faster: true}, paxos, 64},
		{twophase.Protocol{}, core.Sizes{RMs: 3, TMs: 1}, 1},
		{threephase.Protocol{}, core.Sizes{RMs: 3, TMs: 1}, 1},
		{replicated.Protocol{}, core.Sizes{RMs: 3, TMs: 1, Replicas: 1}, 1},
		{replicated.Protocol{}, core.Sizes{RMs: 3, TMs: 1, Replicas: 3}, 1},
	} {
		name := fmt.Sprintf("protocol=%s/rms=3/replicas=%d/inflight=%d", c.protocol.Name(),
			c.sizes.Replicas, c.inFlight)
		b.Run(name, func(b *testing.B) { benchmarkCommit(b, c.protocol, c.sizes, c.inFlight) })
	}
}

func benchmarkCommit(b *testing.B, p core.Protocol, s core.Sizes, inFlight int) {
	l, err := core.LayoutFor(p, s, nil)
	require.NoError(b, err)
	w, begun := newRounds(p, l), 0
	rm := l.ReplicaOf(core.Role{Kind: core.RM, ID: 1}, 0)
	b.ReportAllocs()
	for b.Loop() {
		begun++
		w.request(rm, begun)
		if begun%inFlight == 0 {
			if err := w.run(); err != nil {
				b.Fatal(err)
			}
		}
	}
	require.NoError(b, w.run())
	b.ReportMetric(float64(begun)/b.Elapsed().Seconds(), "commits/s")
	require.Equal(b, begun, w.commits)
	for _, node := range w.nodes[1:] {
		node.(core.Rememberer).Remember(func(r core.Role, tx core.TxID) {
			require.Fail(b, "memory must stay flat", "%v keeps %v", r, tx)
		})
	}
}

// Once the buffers have grown, a whole transaction allocates no memory.
func TestStepsDoNotAllocate(t *testing.T) {
	l, err := core.LayoutFor(replicated.Protocol{}, core.Sizes{RMs: 3, TMs: 1, Replicas: 3}, nil)
	require.NoError(t, err)
	w, seq := newRounds(replicated.Protocol{}, l), 0
	commit := func() {
		seq++
		w.request(core.Role{Kind: core.RM, ID: 1, Replica: 1}, seq)
		require.NoError(t, w.run())
	}
	commit()
	require.Zero(t, testing.AllocsPerRun(100, commit))
}
