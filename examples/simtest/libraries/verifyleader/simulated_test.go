package verifyleader

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/examples/simtest/libraries/campaign"
	"paxoscommit/examples/simtest/libraries/register"
	"paxoscommit/simtest"
)

// With RedirectNet the default faults include pauses.
var options = simtest.Options{Model: history.ModelRegister, RedirectNet: true}

func TestDetectionRate(t *testing.T) { campaign.Measure(t, options, cluster(false), "Illegal") }

// staleRead is a plan that TestDetectionRate printed.
const staleRead = `seed 23 on 2026-12-31+23.023023s with overlay;
	mute n1 n2 at 2.5s for 119ms; pause n2 at 2.619s for 3.2s;
	c1 #8; c1 #12; c5 #9; c5 #10; c5 #11; c4 #14; c5 #12; c1 #16; c1 #17; c3 #11; c1 #18; c4 #16;
	c4 #30; c3 #23`

func TestPlanShowsStaleRead(t *testing.T) {
	campaign.SkipWithoutOverlay(t)
	simtest.Replay(t, func(t *testing.T) {
		require.ErrorContains(t, simtest.Find(t, options, cluster(false)), "Illegal")
	}, "", staleRead)
}

func TestPlanPassesWithBarrier(t *testing.T) { simtest.Replay(t, TestBarrierPasses, "", staleRead) }

// TestBarrierPasses takes SIMTEST_RUNS=100 for a whole campaign.
func TestBarrierPasses(t *testing.T) {
	campaign.SkipWithoutOverlay(t)
	o := options
	o.Runs = 3
	simtest.Check(t, o, cluster(true))
}

func cluster(isControl bool) func(*simtest.World) {
	return func(w *simtest.World) {
		for _, name := range register.Nodes() {
			disk := raft.NewInmemStore() // survives a crash
			w.Process(name, func(ctx context.Context, h *simtest.Host) error {
				n, err := listenAndStart(disk)
				if err != nil {
					return err
				}
				go register.Serve(h, func(v int) (int, error) {
					switch {
					case n.State() != raft.Leader:
						return 0, simtest.ErrRefused
					case v != 0:
						return v, n.write(v)
					}
					return n.read(isControl)
				})
				<-ctx.Done()
				n.Shutdown()
				return nil
			})
		}
		register.Clients(w)
	}
}

func listenAndStart(disk *raft.InmemStore) (*node, error) {
	var peers []string
	for _, name := range register.Nodes() {
		address, err := net.ResolveTCPAddr("tcp", name+":90")
		if err != nil {
			return nil, err
		}
		peers = append(peers, address.String())
	}
	l, err := net.Listen("tcp", ":90")
	if err != nil {
		return nil, err
	}
	return start(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{l}, MaxPool: 3, Timeout: 10 * time.Second, Logger: hclog.NewNullLogger(),
		MaxRPCsInFlight: 1, // avoids the deadlock of the example "raft"
	}), disk, peers)
}

// stream replaces the library's TCPStreamLayer, which needs a *net.TCPListener.
type stream struct{ net.Listener }

func (stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", string(to), timeout)
}
