package txn

import (
	"context"
	"math"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/catalog"

	"github.com/stretchr/testify/require"
)

// respondAfter delays a server's handshakes.
func respondAfter(d time.Duration) func(_, _ *link.Hello) {
	return func(_, _ *link.Hello) { time.Sleep(d) }
}

// TestOpenGivesUpEarlyOnlyIfAllServersRefuse: servers 1 and 2 refuse the connection.
func TestOpenGivesUpEarlyOnlyIfAllServersRefuse(t *testing.T) {
	type third struct {
		dialErr error
		respond func(_, _ *link.Hello)
		refuses bool
		says    string
	}
	runScriptCases(t, withPaxos(3), map[string]third{
		"connection refused": {dialErr: errConnRefused, refuses: true, says: "connection refused"},
		"client rejected": {
			respond: func(_, h *link.Hello) { h.Refused = "go away" }, refuses: true, says: "go away",
		},
		"dial timeout": {
			dialErr: &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}, says: "i/o timeout",
		},
		"connection broken": {dialErr: &net.OpError{Op: "read", Err: errScript}, says: "injected"},
		"other error":       {dialErr: errScript, says: "injected"},
		"slow handshake":    {respond: respondAfter(5 * time.Second), says: "handshake failed"},
	}, func(t *testing.T, l *scriptLab, c third) {
		l.server(1).dialErr, l.server(2).dialErr = errConnRefused, errConnRefused
		l.server(3).dialErr, l.server(3).respond = c.dialErr, c.respond
		err := l.tryOpen()
		require.ErrorIs(t, err, errConnRefused)
		require.ErrorContains(t, err, c.says)
		if c.refuses {
			require.ErrorContains(t, err, "no server is reachable: dial tcp: connection refused; ")
			require.Less(t, l.elapsed(), 2*time.Second)
		} else {
			require.ErrorContains(t, err, "no server is reachable: context deadline exceeded; ")
			require.Equal(t, 30*time.Second, l.elapsed())
		}
	})
}

func TestOpenWaitsForServersThatAreStarting(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		for _, s := range l.servers {
			s.dialErr = errConnRefused
			time.AfterFunc(time.Second/2, func() { l.locked(func() { s.dialErr = nil }) })
		}
		require.NoError(t, l.tryOpen())
	})
}

// TestNextServerIsAskedForRangeIfOneIsSlow: the late response of server 1 has a second ID range,
// which the client must not use.
func TestNextServerIsAskedForRangeIfOneIsSlow(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.server(1).respond, l.server(2).dialErr = respondAfter(time.Second), errConnRefused
		require.NoError(t, l.tryOpen())
		l.sleep(2 * time.Second)
		dials := func(n int) []time.Duration { return l.times(l.server(n), "dial") }
		require.Len(t, dials(1), 2)
		require.Len(t, dials(3), 1)
		require.IsIncreasing(t, []time.Duration{dials(1)[0], dials(2)[0], dials(3)[0], dials(1)[1]})
		require.Contains(t, l.log.String(), "another server responded first")
		require.Equal(t, []uint32{2}, l.server(1).sessions())
		require.Equal(t, []uint32{2}, l.server(3).sessions())
		require.Equal(t, 2, l.client.Stats().Servers)
	})
}

func TestClientTakesOneRangeFromHealthyServers(t *testing.T) {
	runScriptLab(t, withPaxos(5), func(t *testing.T, l *scriptLab) {
		require.Equal(t, 5, l.open().Stats().Servers)
		require.EqualValues(t, 1, l.ranges)
	})
}

func TestNewClusterRegistersOnlyWithMajority(t *testing.T) {
	runScriptLab(t, withPaxos(5), func(t *testing.T, l *scriptLab) {
		l.db(1).registrations = nil
		for _, s := range l.servers[2:] {
			s.dialErr = errConnRefused
		}
		err := l.tryOpen()
		require.ErrorIs(t, err, catalog.ErrNoQuorum)
		require.Equal(t, 3, strings.Count(err.Error(), errConnRefused.Error()), err)
		require.NotContains(t, err.Error(), "no response yet")
		l.server(5).restart(nil)
		l.open()
		require.Equal(t, "store1 store2 store5", l.db(1).registrations[0].Servers)
	})
}

// TestClusterIsRecognizedByReplacedServers: only the first server to respond knows of them.
func TestClusterIsRecognizedByReplacedServers(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.db(1).databaseID = "id"
		l.db(1).registrations = []catalog.Registration{{Number: 1, Servers: "old"}}
		l.server(1).respond = func(_, h *link.Hello) { h.ReplacedStores = []string{"old"} }
		require.Empty(t, l.open().databases.namespace(1).Suffix)
		l.sleep(scriptScan)
		require.ElementsMatch(t, []string{"old", "store1", "store2", "store3"},
			strings.Fields(l.db(1).registrations[0].Servers))
	})
}

// TestClientFollowsAnnouncedAddress, although server 3 has not heard of it.
func TestClientFollowsAnnouncedAddress(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		const moved = "127.0.0.9:7"
		l.server(1).respond = func(_, h *link.Hello) { h.Addresses = map[int]string{2: moved} }
		client := l.open()
		l.locked(func() { l.server(2).address = moved })
		l.server(2).restart(nil)
		l.sleep(time.Second)
		require.Equal(t, 3, client.Stats().Servers)
		require.Contains(t, l.log.String(), "number=2 address="+moved)
	})
}

// TestRangeIsRenewedBeforeItRunsOut, whichever server is down. An open transaction keeps its range.
func TestRangeIsRenewedBeforeItRunsOut(t *testing.T) {
	runScriptCases(t, withPaxos(3), map[string]int{
		"server 1 is down": 1, "server 2 is down": 2, "server 3 is down": 3,
	}, func(t *testing.T, l *scriptLab, down int) {
		client, up := l.open(), l.server(1+down%3)
		l.server(down).restart(errConnRefused)
		client.dispatcher.mu.Lock()
		client.paxos.seq = renewAfterSeq
		client.dispatcher.mu.Unlock()
		l.sleep(5 * time.Second)
		require.Equal(t, []uint32{1}, up.sessions())

		old := l.begin(1, 2)
		l.sleep(5 * time.Second)
		require.Equal(t, link.TxOf(2<<32|1), l.begin(1, 2).id)
		require.Equal(t, []uint32{1, 2}, up.sessions())
		old.Rollback()
		l.sleep(time.Second)
		require.Equal(t, []uint32{2}, up.sessions())
	})
}

func TestExhaustedRangeStaysExhausted(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		client := l.open()
		client.paxos.seq = math.MaxUint32 - 1
		last := l.begin(1)
		defer last.Rollback()
		require.EqualValues(t, uint32(math.MaxUint32), last.id.Seq)
		for range 3 {
			_, err := client.dispatcher.nextID(context.Background(), core.SetOf(1))
			require.ErrorContains(t, err, "ID range is exhausted")
		}
	})
}

func TestDistantServerAllocatesTheOnlyRange(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.server(1).respond = respondAfter(150 * time.Millisecond)
		l.open()
		l.sleep(time.Second)
		l.locked(func() { require.EqualValues(t, 1, l.ranges) })
	})
}
