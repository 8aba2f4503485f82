package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/node/internal/membership"

	"github.com/stretchr/testify/require"
)

// simCluster is three servers in virtual time. Each in turn is restarted with a stale data
// directory, and then replaced.
type simCluster struct {
	t     *testing.T
	w     *simtime.World
	names []string

	mu       sync.Mutex
	machines [3]simMachine
	seen     map[uint32]bool
	twice    []uint32 // ID ranges
	refused  int      // starts with a stale data directory
}

type simMachine struct {
	data  string // the data directory
	isOld bool   // data is stale
}

func (c *simCluster) machine(i int) simMachine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machines[i]
}

func (c *simCluster) change(i int, do func(m *simMachine)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do(&c.machines[i])
}

func (c *simCluster) addresses() (all []string) {
	for i := range c.names {
		all = append(all, fmt.Sprintf("127.0.0.%d:7", i+1))
	}
	return all
}

func (c *simCluster) dial(h *simtime.Host) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		i := slices.Index(c.addresses(), address)
		return h.DialContext(ctx, network, c.names[i]+":7")
	}
}

type simDisk struct{ *simtime.Host }

func (d simDisk) Has(dir string) bool { return d.HasLog(dir) }

func (d simDisk) Open(dir, _ string, each func([]byte) error) (Log, error) {
	l, err := d.OpenLog(dir, each)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// server runs a server, with so few possible ID ranges that servers often pick the same ones.
func (c *simCluster) server(ctx context.Context, h *simtime.Host, i int) {
	l, err := h.Listen("tcp", ":7")
	if err != nil {
		return // it has already crashed
	}
	m := c.machine(i)
	if copyData(h, m) != nil {
		<-ctx.Done()
		return
	}
	replaced := strings.HasSuffix(m.data, "+")
	err = Run(ctx, Config{
		Cluster: "shop", ID: i + 1, Servers: c.addresses(), Data: m.data, Listener: l,
		Replace: replaced, Dial: c.dial(h), Disk: simDisk{h},
		Log: slog.New(slog.DiscardHandler),
		Random: func(n time.Duration) time.Duration {
			if n == 1<<membership.RangeBits-1 {
				n = 2000
			}
			return h.Random(n)
		},
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case m.isOld && errors.Is(err, ErrLost):
		c.refused++
	case ctx.Err() == nil:
		c.t.Errorf("server %d has exited: %v", i+1, err)
	}
}

// copyData copies a server's data directory at its first restart.
func copyData(h *simtime.Host, m simMachine) error {
	if m.isOld || !h.HasLog(m.data) || h.HasLog(m.data+" copy") {
		return nil
	}
	for _, name := range []string{"servers", "."} {
		to, err := h.OpenLog(filepath.Join(m.data+" copy", name), func([]byte) error { return nil })
		if err != nil {
			return err
		}
		if _, err = h.OpenLog(filepath.Join(m.data, name), func(entry []byte) error {
			to.Append(entry)
			return nil
		}); err != nil {
			return err
		}
		if _, err = to.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// restart crashes a server, which restarts after a second.
func (c *simCluster) restart(i int) {
	c.w.Begin(simtime.Fault{Kind: "crash", Who: []string{c.names[i]}, For: time.Second})
	time.Sleep(10 * time.Second)
}

// restore restarts a server with the stale copy of its data directory.
func (c *simCluster) restore(k int) {
	c.change(k, func(m *simMachine) { m.data, m.isOld = m.data+" copy", true })
	c.restart(k)
}

// replace restarts a server with an empty data directory.
func (c *simCluster) replace(k int) {
	c.change(k, func(m *simMachine) { m.data, m.isOld = m.data+"+", false })
	c.restart(k)
}

// requestRanges acts as a series of new clients, each of which requests an ID range.
func (c *simCluster) requestRanges(ctx context.Context, h *simtime.Host) {
	hello := link.Hello{Version: link.Version, Oldest: link.Oldest, Cluster: "shop", Servers: 3}
	for ctx.Err() == nil {
		i := int(h.Random(3))
		d := link.Dialer{Number: i + 1, Address: c.addresses()[i], Net: c.dial(h)}
		if answer, err := d.Exchange(ctx, &hello); err == nil {
			c.mu.Lock()
			if c.seen[answer.IDRange] {
				c.twice = append(c.twice, answer.IDRange)
			}
			c.seen[answer.IDRange] = true
			c.mu.Unlock()
		}
		time.Sleep(h.Random(10 * time.Second))
	}
}

// M4 and M5 hold under crashes, network faults and replacements.
func TestRangesStayUniqueUnderReplacementAndFaults(t *testing.T) {
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		c := &simCluster{t: t, names: []string{"s1", "s2", "s3"}, seen: map[uint32]bool{}}
		err := simtime.Run(t, func(*testing.T) {
			choice := simtime.Choice{
				Processes: c.names, Links: [][2]string{{"s1", "s2"}, {"s2", "s3"}, {"s3", "s1"}},
				Until: 10 * time.Minute, Longest: 3 * time.Second,
			}
			faults := choice.Faults(rand.New(rand.NewPCG(seed, 0)), 40)
			c.w = simtime.New(seed, 10*time.Minute, faults)
			for i, name := range c.names {
				c.machines[i].data = "data" + name
				c.w.Process(name, func(ctx context.Context, h *simtime.Host) { c.server(ctx, h, i) })
			}
			for i := range 3 {
				c.w.Process(fmt.Sprint("service", i), func(ctx context.Context, h *simtime.Host) {
					c.requestRanges(ctx, h)
				})
			}
			for i := range 6 {
				time.Sleep(time.Minute)
				c.restore((int(seed) + i) % 3)
				c.replace((int(seed) + i) % 3)
			}
			time.Sleep(time.Minute)
			require.NoError(t, c.w.Stop())
		})
		require.NoError(t, err)
		require.Greater(t, len(c.seen), 200, "seed %d", seed)
		require.Empty(t, c.twice, "seed %d", seed)
		require.GreaterOrEqual(t, c.refused, 6, "seed %d: a stale data directory was accepted", seed)
	}
}
