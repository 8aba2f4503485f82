//go:build unix

package server

import (
	"errors"
	"net"
	"slices"
	"sync"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"

	"github.com/stretchr/testify/require"
)

// openStore opens the membership store of a server that is not running.
func openStore(t *testing.T, m *machine) *membership.Store {
	t.Helper()
	s := &server{Config: Config{
		Cluster: "shop", ID: m.setup.ID, Servers: m.setup.Servers, Data: m.setup.Data, Disk: realDisk{},
	}}
	require.NoError(t, s.openMembership(!s.Disk.Has(s.Data)))
	return s.members
}

// Servers pick the same ranges at the same time, while each in turn is down (M5).
func TestConcurrentAllocationsAreUnique(t *testing.T) {
	t.Parallel()
	const each, numbers = 4, 1000
	all := newMachines(t)
	for _, m := range all {
		m.setup.Numbers = numbers
		m.start()
	}
	var mu sync.Mutex
	seen := map[uint32]bool{}
	for i, down := range all {
		for _, m := range all {
			m.awaitLog("msg=ready")
		}
		down.kill()
		var clients sync.WaitGroup
		for k := range 2 * each {
			clients.Go(func() {
				s := newClient()
				if err := s.dial(t.Context(), all[(i+1+k%2)%3]); err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				if seen[s.Source] || s.Source < 1 || s.Source > numbers {
					t.Errorf("range %d is a duplicate or a legacy range", s.Source)
				}
				seen[s.Source] = true
			})
		}
		clients.Wait()
		down.start()
	}
}

func TestRangeAllocationNeedsQuorum(t *testing.T) {
	t.Parallel()
	all := start(t)
	for _, m := range all {
		m.awaitLog("msg=ready")
	}
	require.NoError(t, newClient().dial(t.Context(), all[2]))
	all[0].kill()
	all[1].kill()
	for range rangePoolSize - 1 {
		require.NoError(t, newClient().dial(t.Context(), all[2]), "from the pool")
	}
	var err error
	for range 3 * rangePoolSize {
		if err = newClient().dial(t.Context(), all[2]); errors.Is(err, link.ErrRefused) {
			break
		}
	}
	require.ErrorContains(t, err, errNoQuorum.Error())
}

// It copies all pages before it votes (M5).
func TestNewServerCopiesRangesOfAllPeers(t *testing.T) {
	t.Parallel()
	all := newMachines(t)
	var want []uint32
	for _, m := range all[:2] {
		f := openStore(t, m)
		list := []uint32{1, 2, 3} // both have these
		for range 2*membership.RangePageSize + 10 {
			list = append(list, uint32(len(want)+1))
			want = append(want, uint32(len(want)+1))
		}
		require.NoError(t, f.AddRanges(list))
		require.NoError(t, f.Close())
	}
	for _, m := range all {
		m.start()
	}
	all[2].awaitLog("msg=ready")
	all[2].kill()
	f := openStore(t, all[2])
	require.Empty(t, slices.DeleteFunc(want, f.HasRange), "these ranges were not copied")
	require.NoError(t, f.Close())
}

// fakeLegacyServer answers in place of m, as a version that cannot register ID ranges.
func fakeLegacyServer(t *testing.T, m *machine, others ...*machine) {
	own := newClient().Hello
	own.Server, own.Folder = uint8(m.setup.ID), "OLD"
	for _, other := range others {
		s := newClient()
		s.Hello = own
		go s.dial(t.Context(), other) //nolint:errcheck // Dial retries
	}
	socket, err := net.FileListener(m.socket)
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	go func() {
		for {
			c, err := socket.Accept()
			if err != nil {
				return
			}
			go func() {
				l, err := link.Accept(c)
				if err != nil {
					return
				}
				h := own
				h.Knows = l.Hello.Folder
				if l.Greet(&h) == nil {
					_ = l.Messages(func([]core.Message) {}) // until the connection closes
				}
			}()
		}
	}()
}

func TestLegacyRangesUntilMajorityIsUpgraded(t *testing.T) {
	t.Parallel()
	all := newMachines(t)
	fakeLegacyServer(t, all[0], all[2])
	fakeLegacyServer(t, all[1], all[2])
	all[2].start()
	s := newClient()
	all[2].awaitLog("msg=ready")
	require.NoError(t, s.dial(t.Context(), all[2]))
	require.Equal(t, uint32(3<<startsBits|1)<<legacyCountBits|1, s.Source)

	all = newMachines(t)
	fakeLegacyServer(t, all[0], all[1], all[2])
	all[1].start()
	all[2].start()
	s = newClient()
	all[2].awaitLog("msg=ready")
	require.NoError(t, s.dial(t.Context(), all[2]))
	require.Less(t, s.Source, uint32(1<<membership.RangeBits))
}
