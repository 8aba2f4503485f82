package simtest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The server loses its count. A final read that fails because the server is down breaks the same
// assertion with fewer requests, but would do so after the fix too.
func TestMinimizedPlanKeepsFinalReadsAfterFaults(t *testing.T) {
	o := Options{Faults: []string{"crash"}}
	err := Find(t, o, func(w *World) {
		w.Process("server", func(_ context.Context, h *Host) error {
			n := 0
			return serve(h, func(string) (int, error) {
				n++
				return n, nil
			})
		})
		w.Client("alice", func(_ context.Context, c *Client) {
			acknowledged := 0
			for c.Next() {
				if _, err := call(c.Host, "server", "next"); err == nil {
					acknowledged++
				}
			}
			if n, err := call(c.Host, "server", "next"); n <= acknowledged {
				w.Errorf("got %d after %d: %v", n, acknowledged, err)
			}
		})
	})
	require.ErrorContains(t, err, "got 2 after 2: <nil>")
	require.NotContains(t, err.Error(), earlyAssertion)
}

func TestReportSaysThatAssertionHoldsLater(t *testing.T) {
	err := Find(t, Options{}, func(w *World) {
		var pending atomic.Int64
		w.Process("server", func(ctx context.Context, h *Host) error {
			go serve(h, func(string) (int, error) {
				time.AfterFunc(5*time.Second, func() { pending.Add(-1) })
				return int(pending.Add(1)), nil
			})
			<-ctx.Done()
			return nil
		})
		w.Client("alice", func(_ context.Context, c *Client) {
			for c.Next() {
				call(c.Host, "server", "next")
			}
		})
		t.Cleanup(func() { require.Zero(t, pending.Load()) })
	})
	require.ErrorContains(t, err, earlyAssertion)
}
