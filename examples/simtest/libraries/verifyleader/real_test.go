package verifyleader

import (
	"errors"
	"flag"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
)

var trials = flag.Int("trials", 0, "how many clusters TestStaleReadWithoutSimtest starts")

// This test confirms the bug in real time, on loopback, and without a pause. Its delays are
// deliberately timed, so it says nothing about how often the bug occurs in production.
func TestStaleReadWithoutSimtest(t *testing.T) {
	if *trials == 0 {
		t.Skip("depends on real time: use -trials 20")
	}
	for name, isControl := range map[string]bool{"VerifyLeader": false, "Barrier": true} {
		var stale atomic.Int64
		var all sync.WaitGroup
		for range *trials {
			nodes, links := startOnLoopback(t)
			all.Go(func() {
				if isStale, err := readFromDeposedLeader(nodes, links, isControl); err != nil {
					t.Error(err)
				} else if isStale {
					stale.Add(1)
				}
			})
		}
		all.Wait()
		t.Logf("%s: %d of %d reads were stale", name, stale.Load(), *trials)
		require.Equal(t, isControl, stale.Load() == 0)
	}
}

func startOnLoopback(t *testing.T) (nodes []*node, links []*link) {
	var peers []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		links = append(links, &link{
			Listener: l, release: make(chan struct{}), healed: t.Context().Done(),
		})
		peers = append(peers, l.Addr().String())
	}
	for _, l := range links {
		transport := raft.NewNetworkTransport(l, 3, 10*time.Second, io.Discard)
		n, err := start(transport, raft.NewInmemStore(), peers)
		require.NoError(t, err)
		t.Cleanup(func() { n.Shutdown(); transport.Close() })
		nodes = append(nodes, n)
	}
	return nodes, links
}

// writeAtLeader writes at any node but one, and returns which node has acknowledged the write.
func writeAtLeader(nodes []*node, v, except int) (int, error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for i, n := range nodes {
			if i != except && n.State() == raft.Leader && n.write(v) == nil {
				return i, nil
			}
		}
	}
	return 0, errors.New("no leader within a minute")
}

// readFromDeposedLeader cuts the leader off, and delivers the responses that were in flight one by
// one. It reads there after a new leader has acknowledged a write.
func readFromDeposedLeader(nodes []*node, links []*link, isControl bool) (isStale bool, err error) {
	old, err := writeAtLeader(nodes, 1, -1)
	if err != nil {
		return false, err
	}
	nodes[old].read(false) // for the Barrier of this term
	time.Sleep(time.Second)
	l := links[old]
	l.deaf.Store(true)
	time.Sleep(250 * time.Millisecond)
	l.mute.Store(true) // from here on, no byte leaves the old leader
	go func() {
		for {
			select {
			case l.release <- struct{}{}:
				time.Sleep(raft.DefaultConfig().LeaderLeaseTimeout * 9 / 10)
			case <-l.healed:
				return
			}
		}
	}()
	if _, err := writeAtLeader(nodes, 2, old); err != nil {
		return false, err
	}
	v, err := nodes[old].read(isControl)
	return err == nil && v == 1, nil
}

// A link only delays the bytes of one node. It does not drop, reorder or repeat any.
type link struct {
	net.Listener
	deaf, mute atomic.Bool
	release    chan struct{} // delivers one delayed response
	healed     <-chan struct{}
}

type conn struct {
	net.Conn
	link    *link
	release chan struct{}
}

func (l *link) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return conn{c, l, nil}, err
}

func (l *link) Dial(to raft.ServerAddress, d time.Duration) (net.Conn, error) {
	c, err := net.DialTimeout("tcp", string(to), d)
	return conn{c, l, l.release}, err
}

func (c conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.link.deaf.Load() {
		select {
		case <-c.release:
		case <-c.link.healed:
		}
	}
	return n, err
}

func (c conn) Write(b []byte) (int, error) {
	if c.link.mute.Load() {
		<-c.link.healed
	}
	return c.Conn.Write(b)
}
