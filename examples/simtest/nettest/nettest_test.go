// Package nettest_test runs the net.Conn conformance suite of golang.org/x/net on simulated
// connections.
package nettest_test

import (
	"context"
	"net"
	"testing"

	"golang.org/x/net/nettest"

	"paxoscommit/internal/simtime"
)

// TestConn runs in real time, because the suite calls t.Run, which a synctest bubble forbids.
func TestConn(t *testing.T) {
	nettest.TestConn(t, func() (near, far net.Conn, stop func(), err error) {
		w, hosts := simtime.New(1, 0, nil), make(chan *simtime.Host)
		w.Process("a", func(ctx context.Context, h *simtime.Host) {
			hosts <- h
			<-ctx.Done()
		})
		h := <-hosts
		l, err := h.Listen("tcp", ":80")
		if err == nil {
			near, err = h.DialContext(t.Context(), "tcp", "a:80")
		}
		if err == nil {
			far, err = l.Accept()
		}
		return near, far, func() {
			near.Close()
			far.Close()
			if err := w.Stop(); err != nil {
				t.Error(err)
			}
		}, err
	})
}
