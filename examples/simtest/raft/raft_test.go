// Package raft_test runs three nodes of the unmodified hashicorp/raft in virtual time, through its
// interface for the network.
package raft_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"paxoscommit/simtest"
)

// faults has no crash, which would also end the deadlock.
var faults = []string{"mute", "cut"}

// A leader never replicates to a follower again, and its Shutdown does not return. Issue 612 of
// hashicorp/raft has reports of it.
func TestPipelineDeadlock(t *testing.T) {
	// It stops at the first failure. The deadlock depends on a select, so allow many runs.
	o := simtest.Options{Faults: faults, Runs: 1000}
	err := simtest.Find(t, o, cluster(raft.DefaultMaxRPCsInFlight))
	if err == nil || !strings.Contains(err.Error(), "netPipeline") {
		t.Fatal("no run has shown the deadlock: ", err)
	}
	t.Log(err)
}

// With one request at a time, the same cluster does not fail.
func TestWithoutPipeline(t *testing.T) {
	simtest.Check(t, simtest.Options{Faults: faults, Runs: 20}, cluster(1))
}

func cluster(maxInFlight int) func(w *simtest.World) {
	return func(w *simtest.World) {
		names := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
		var all raft.Configuration
		for _, name := range names {
			all.Servers = append(all.Servers, raft.Server{
				ID: raft.ServerID(name), Address: raft.ServerAddress(name + ":1"),
			})
		}
		for _, name := range names {
			n := node{all: all, maxInFlight: maxInFlight, disk: raft.NewInmemStore()}
			w.Process(name, n.run)
		}
	}
}

type node struct {
	all         raft.Configuration
	maxInFlight int
	disk        *raft.InmemStore // survives a crash
}

func (n *node) run(ctx context.Context, h *simtest.Host) error {
	l, err := h.Listen("tcp", ":1")
	if err != nil {
		return err
	}
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = raft.ServerID(h.Name), io.Discard
	// These are a tenth of the defaults, so that there are more elections.
	c.HeartbeatTimeout, c.ElectionTimeout = 100*time.Millisecond, 100*time.Millisecond
	c.LeaderLeaseTimeout, c.CommitTimeout = 50*time.Millisecond, 5*time.Millisecond
	trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: network{l, h}, MaxPool: 3, Timeout: 10 * time.Second, MaxRPCsInFlight: n.maxInFlight,
	})
	defer trans.Close()
	snaps := raft.NewDiscardSnapshotStore()
	if h.Life == 1 {
		if err := raft.BootstrapCluster(c, n.disk, n.disk, snaps, trans, n.all); err != nil {
			return err
		}
	}
	r, err := raft.NewRaft(c, nothing{}, n.disk, n.disk, snaps, trans)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		time.Sleep(2 * time.Millisecond)
		if r.State() == raft.Leader {
			r.Apply([]byte("x"), time.Second)
		}
	}
	return r.Shutdown().Error()
}

// network implements the network interface of hashicorp/raft.
type network struct {
	net.Listener
	host *simtest.Host
}

func (n network) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return n.host.DialContext(ctx, "tcp", string(address))
}

// nothing is a state machine without state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                 { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("none") }
func (nothing) Restore(io.ReadCloser) error         { return nil }
