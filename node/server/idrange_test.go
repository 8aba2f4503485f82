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

// openStore opens the folders of a server that does not run.
func openStore(t *testing.T, m *machine) *membership.Store {
	t.Helper()
	s := &server{Config: Config{
		Cluster: "shop", ID: m.setup.ID, Servers: m.setup.Servers, Data: m.setup.Data, Disk: realDisk{},
	}}
	require.NoError(t, s.openMembership(!s.Disk.Has(s.Data)))
	return s.members
}

// TestConcurrentAllocationsAreUnique, although servers draw the same numbers at the same time, and one after
// the other is away: a transaction of one service would be taken for that of another.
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
	for i, away := range all {
		for _, m := range all {
			m.awaitLog("msg=ready")
		}
		away.kill()
		var services sync.WaitGroup
		for k := range 2 * each {
			services.Go(func() {
				s := newClient()
				if err := s.dial(t.Context(), all[(i+1+k%2)%3], nil); err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				if seen[s.Source] || s.Source < 1 || s.Source > numbers {
					t.Errorf("source %d came before, or was not drawn", s.Source)
				}
				seen[s.Source] = true
			})
		}
		services.Wait()
		away.start()
	}
}

// TestRangeAllocationNeedsQuorum, and the service is told why.
func TestRangeAllocationNeedsQuorum(t *testing.T) {
	t.Parallel()
	all := start(t)
	for _, m := range all {
		m.awaitLog("msg=ready")
	}
	require.NoError(t, newClient().dial(t.Context(), all[2], nil))
	all[0].kill()
	all[1].kill()
	for range rangePoolSize - 1 {
		require.NoError(t, newClient().dial(t.Context(), all[2], nil), "it has sources in stock")
	}
	var err error
	for range 3 * rangePoolSize {
		if err = newClient().dial(t.Context(), all[2], nil); errors.Is(err, link.ErrRefused) {
			break
		}
	}
	require.ErrorContains(t, err, errNoQuorum.Error())
}

// TestNewServerCopiesRangesOfAllPeers of both others before it takes part, however many there are.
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

// fakeLegacyServer has the test speak in place of a server that knows nothing of drawn sources.
func fakeLegacyServer(t *testing.T, m *machine, others ...*machine) {
	own := newClient().Hello
	own.Server, own.Folder = uint8(m.setup.ID), "OLD"
	for _, other := range others {
		s := newClient()
		s.Hello = own
		go s.dial(t.Context(), other, nil) //nolint:errcheck // it is dialled again and again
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
					_ = l.Messages(func([]core.Message) {}) // until the other side ends
				}
			}()
		}
	}()
}

// TestLegacyRangesUntilMajorityIsUpgraded until a majority of the servers can write down one that was drawn.
func TestLegacyRangesUntilMajorityIsUpgraded(t *testing.T) {
	t.Parallel()
	all := newMachines(t)
	fakeLegacyServer(t, all[0], all[2])
	fakeLegacyServer(t, all[1], all[2])
	all[2].start()
	s := newClient()
	all[2].awaitLog("msg=ready")
	require.NoError(t, s.dial(t.Context(), all[2], nil))
	require.Equal(t, uint32(3<<startsBits|1)<<legacyCountBits|1, s.Source)

	all = newMachines(t)
	fakeLegacyServer(t, all[0], all[1], all[2])
	all[1].start()
	all[2].start()
	s = newClient()
	all[2].awaitLog("msg=ready")
	require.NoError(t, s.dial(t.Context(), all[2], nil))
	require.Less(t, s.Source, uint32(1<<membership.RangeBits))
}
