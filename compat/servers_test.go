package compat

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/server"
)

// store makes TestStoredServersOpen add this version's data directories first.
var store = flag.String("store", "", "name of the version to add to testdata/servers")

// serverDirs has a directory per version, with the data directory of each server in it.
const serverDirs = "testdata/servers"

// A cluster is three servers, and a scripted client that acts as two resource managers.
type cluster struct {
	t        *testing.T
	addrs    []string
	peers    [3]link.Peer
	received chan core.Message
}

// run starts servers on the data directories in dir, calls do, and stops them.
func run(t *testing.T, dir string, do func(c *cluster)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c := &cluster{t: t, received: make(chan core.Message, 1000)}
	var sockets []net.Listener
	for range c.peers {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		sockets, c.addrs = append(sockets, socket), append(c.addrs, socket.Addr().String())
	}
	ended := make(chan error, len(sockets))
	for i, socket := range sockets {
		go func() {
			ended <- server.Run(ctx, server.Config{
				Cluster: "shop", ID: i + 1, Servers: c.addrs, Data: filepath.Join(dir, fmt.Sprint(i+1)),
				Listener: socket, Log: slog.New(slog.DiscardHandler),
			})
		}()
	}
	defer func() { // also if the test has failed
		cancel()
		for range sockets {
			require.NoError(t, <-ended)
		}
	}()
	do(c)
}

// dial opens a lasting connection to a server, and returns the server's handshake.
func (c *cluster) dial(i int, peer *link.Peer, h link.Hello) link.Hello {
	c.t.Helper()
	h.Version, h.Oldest, h.Cluster, h.Servers = link.Version, link.Oldest, "shop", len(c.addrs)
	answer := make(chan link.Hello, 100)
	go peer.Dial(c.t.Context(), &link.Dialer{
		Address: c.addrs[i], Greet: func() link.Hello { return h },
		Welcome: func(h *link.Hello) error {
			answer <- *h
			return nil
		},
		Take: func(list []core.Message) {
			for _, m := range list {
				c.received <- m
			}
		},
	})
	select {
	case h := <-answer:
		return h
	case <-time.After(time.Minute):
		require.Fail(c.t, "no answer", "server %d: %v", i+1, peer.Err())
		return h
	}
}

// send retransmits messages to a role of each server until the given number of servers have
// responded with one of the wanted types. It returns the last response.
func (c *cluster) send(
	list []core.Message, to core.RoleKind, servers int, want ...core.MsgType,
) core.MsgType {
	c.t.Helper()
	answered := core.Set(0)
	for begin := time.Now(); time.Since(begin) < time.Minute; {
		for i := range c.peers {
			for _, m := range list {
				m.To = core.Role{Kind: to, ID: uint8(i + 1)}
				c.peers[i].Put(&m, false)
			}
		}
		if servers == 0 {
			return core.NoMsg
		}
		for again := time.After(200 * time.Millisecond); again != nil; {
			select {
			case m := <-c.received:
				if m.Tx != list[0].Tx || !slices.Contains(want, m.Type) {
					continue
				}
				if answered = answered.With(m.From.ID); answered.Len() == servers {
					return m.Type
				}
			case <-again:
				again = nil
			}
		}
	}
	require.Fail(c.t, "no answer", "to %v: want %v of %d servers", &list[0], want, servers)
	return 0
}

// outcomes are those of the transactions that each stored cluster has had. No database has applied
// the first one.
var outcomes = map[uint32]core.MsgType{
	1: core.MsgCommit, 2: core.MsgForgotten, 3: core.MsgAbort,
}

func txOf(seq uint32) core.TxID { return core.TxID{Origin: 0x1000, Epoch: 0x1001, Seq: seq} }

// message returns a message for a transaction with two participants.
func message(seq uint32, what core.MsgType, from core.RoleKind, id uint8) core.Message {
	return core.Message{
		Type: what, From: core.Role{Kind: from, ID: id}, Members: core.SetOf(1, 2),
		Tx: txOf(seq),
	}
}

// decide drives each transaction to its outcome, as a client would.
func (c *cluster) decide() {
	for seq := range uint32(len(outcomes)) {
		one := message(seq+1, core.MsgPhase2a, core.RM, 1)
		two := message(seq+1, core.MsgPhase2a, core.RM, 2)
		one.Votes, two.Votes = core.VoteOf(1, core.Prepared), core.VoteOf(2, core.Prepared)
		if outcomes[seq+1] == core.MsgAbort {
			c.send([]core.Message{one}, core.Acceptor, 0)
			require.Equal(c.t, core.MsgAbort, c.outcome(seq+1))
			continue
		}
		c.send([]core.Message{one, two}, core.Acceptor, len(c.peers), core.MsgPhase2b)
		if outcomes[seq+1] == core.MsgForgotten {
			one, two = message(seq+1, core.MsgDone, core.RM, 1), message(seq+1, core.MsgDone, core.RM, 2)
			one.Val, two.Val = core.Committed, core.Committed
			c.send([]core.Message{one, two}, core.Leader, len(c.peers), core.MsgForget, core.MsgForgotten)
		}
	}
}

// outcome queries the outcome of a transaction.
func (c *cluster) outcome(seq uint32) core.MsgType {
	return c.outcomeOf(txOf(seq))
}

func (c *cluster) outcomeOf(tx core.TxID) core.MsgType {
	ask := message(tx.Seq, core.MsgQuery, core.Client, 1)
	ask.Tx = tx
	return c.send([]core.Message{ask}, core.Leader, 1, core.MsgCommit, core.MsgAbort,
		core.MsgForgotten)
}

var storeIDRecord = regexp.MustCompile(`"server":(\d),"folder":"(\w+)"`)

// TestStoredServersOpen opens the data directories of each version. The servers must still know
// each other's store IDs, and what they committed.
func TestStoredServersOpen(t *testing.T) {
	if *store != "" {
		run(t, filepath.Join(serverDirs, *store), func(c *cluster) {
			for i := range c.peers {
				c.dial(i, &c.peers[i], link.Hello{IDRange: 0x10001001, Reaches: core.SetOf(1, 2)})
			}
			c.decide()
		})
	}
	dirs, err := filepath.Glob(filepath.Join(serverDirs, "*"))
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, path := range dirs {
		t.Run(filepath.Base(path), func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(path)))
			run(t, dir, func(c *cluster) {
				for i := range c.peers {
					notes, err := os.ReadFile(filepath.Join(path, fmt.Sprint(i+1), "servers", "log"))
					require.NoError(t, err)
					names := map[string]string{}
					for _, n := range storeIDRecord.FindAllStringSubmatch(string(notes), -1) {
						names[n[1]] = n[2]
					}
					require.Len(t, names, 3)
					other := (i+1)%3 + 1
					h := c.dial(i, new(link.Peer), link.Hello{Server: uint8(other), StoreID: "ANOTHER"})
					require.Equal(t, names[fmt.Sprint(i+1)], h.StoreID, "its own store ID")
					require.Equal(t, names[fmt.Sprint(other)], h.PeerStoreID, "store ID of server %d", other)
					c.dial(i, &c.peers[i], link.Hello{})
				}
				for seq, want := range outcomes {
					got := c.outcome(seq)
					if want == core.MsgAbort && got == core.MsgForgotten {
						continue // servers may forget an abort at once
					}
					if want == core.MsgForgotten && got == core.MsgCommit {
						continue // 4c0a1ac forgot it as soon as it was finished
					}
					require.Equal(t, want.String(), got.String(), "transaction %d", seq)
				}
			})
		})
	}
}

// TestServersThatWereKilledOpen opens the data directories of servers that were killed under load.
// Each undecided transaction must get an outcome, and keep it after a restart.
func TestServersThatWereKilledOpen(t *testing.T) {
	if testing.Short() {
		t.Skip("starts servers four times, and waits for their timers")
	}
	dirs, err := filepath.Glob("testdata/killed/*")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, path := range dirs {
		t.Run(filepath.Base(path), func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(path)))
			outcomes := map[string]string{}
			for range 2 {
				run(t, dir, func(c *cluster) {
					for i, address := range c.addrs {
						d := link.Dialer{Address: address, Number: i + 1}
						require.Eventually(t, func() bool {
							st, err := d.Ask(t.Context(), "shop", len(c.addrs), link.AskStatus)
							return err == nil && st.Ready && c.allDecided(st.Transactions, outcomes)
						}, time.Minute, 50*time.Millisecond)
					}
				})
			}
			require.NotEmpty(t, outcomes)
		})
	}
}

// allDecided reports whether every transaction has an outcome, and records the outcomes. An outcome
// that changes fails the test.
func (c *cluster) allDecided(list []link.Open, outcomes map[string]string) bool {
	for _, tx := range list {
		if tx.Outcome == "" {
			return false
		}
		if before := outcomes[tx.ID]; before != "" {
			require.Equal(c.t, before, tx.Outcome, tx.ID)
		}
		outcomes[tx.ID] = tx.Outcome
	}
	return true
}
