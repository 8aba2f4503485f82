package simtest

import (
	"context"
	"log"
	"strings"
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

// The bug fails an assertion inside the loop, and the server stays down long after that. The
// assertion after the loop must not run then.
func TestMinimizedPlanPassesAfterFix(t *testing.T) {
	for _, name := range []string{"Errorf", "Errorf in memory", "Fatal", "Fatal in memory", "panic"} {
		if testing.Short() && name != "Fatal" {
			continue
		}
		setup := func(t *testing.T, isFixed bool) func(*World) {
			return func(w *World) {
				fail := map[string]func(string, ...any){
					"Errorf": w.Errorf, "Fatal": t.Fatalf, "panic": log.Panicf,
				}[strings.Fields(name)[0]]
				w.Process("server", func(_ context.Context, h *Host) error { return correct(h) })
				w.Client("alice", func(_ context.Context, c *Client) {
					var err error
					for c.Next() {
						if _, err = call(c.Host, "server", "next"); err != nil && !isFixed {
							fail("the bug")
						}
					}
					if !strings.HasSuffix(name, "in memory") {
						_, err = call(c.Host, "server", "next")
					}
					if err != nil {
						fail("the server is down")
					}
				})
			}
		}
		var report string
		o := Options{Faults: []string{"crash"}}
		t.Run(name+" bug", func(t *testing.T) {
			err := find(t, o, setup(t, false), func(c *campaign) { c.replays = 1 })
			require.ErrorContains(t, err, "the bug")
			require.Regexp(t, "1 fault and [12] request", err)
			report = err.Error()
		})
		t.Run(name+" fixed", func(t *testing.T) {
			_, plan, _ := strings.Cut(report, "SIMTEST_PLAY='")
			plan, _, _ = strings.Cut(plan, "'")
			Replay(t, func(t *testing.T) { Check(t, o, setup(t, true)) }, "", plan)
		})
	}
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
