package server

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/process"

	"github.com/stretchr/testify/require"
)

// The fake peers finish one more transaction before each request.
func TestOutcomeCatchUpTerminatesUnderLoad(t *testing.T) {
	t.Parallel()
	c := Config{
		Cluster: "shop", ID: 3, Data: t.TempDir(),
		Disk: realDisk{&watchdog{}}, Log: slog.New(slog.DiscardHandler),
	}
	var s *server
	for number := uint8(1); number <= 3; number++ {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { socket.Close() })
		c.Servers = append(c.Servers, socket.Addr().String())
		go func() {
			for conn, err := socket.Accept(); err == nil; conn, err = socket.Accept() {
				go func() {
					l, err := link.Accept(conn)
					if err != nil {
						return
					}
					h := link.Hello{
						Version: link.Version, Oldest: link.Oldest, Cluster: "shop", Servers: 3, Server: number,
					}
					if l.Hello.Ended != nil {
						next := l.Hello.Ended.After + 1
						h.Ended = &link.Ended{List: []uint64{uint64(next)}, Last: next}
					}
					if l.Greet(&h) == nil {
						_ = l.Messages(func([]core.Message) {}) // until the connection closes
					}
				}()
			}
		}()
	}
	s = newServer(c)
	require.NoError(t, s.openMembership(true))
	t.Cleanup(func() { require.NoError(t, s.members.Close()) })
	for i := range 2 {
		go s.peers[i].Dial(t.Context(), s.dialer(i+1))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	last := make([]uint32, 3)
	_, err := s.listFinished(ctx, last)
	require.NoError(t, err)
	require.Equal(t, []uint32{1, 1, 0}, last)
}

// So the caller may read what the event writes, even after cancellation.
func TestEventNeverRunsAfterDoReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{host: process.NewHost()}
		ctx, cancel := context.WithCancel(t.Context())
		host, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.host.Run(host) }()
		events := 0
		s.do(ctx, func() {
			cancel()
			synctest.Wait()
			events++
		})
		require.Equal(t, 1, events)
		stop()
		require.NoError(t, <-ended)
		s.do(ctx, func() { events++ })
		require.NoError(t, s.host.Run(host))
		require.Equal(t, 1, events, "it comes too late")
	})
}
