package simtest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/simtime"
)

// still fails if anything of a runs between 2 and 6 seconds, or if a callback never runs. Meanwhile
// a holds a mutex that b wants.
func still(w *World) {
	var shared sync.Mutex
	foreign, cancel := context.WithCancel(context.Background())
	time.AfterFunc(4*time.Second, cancel)
	run(w, "b", func(ctx context.Context, _ *Host) {
		for ; ctx.Err() == nil; time.Sleep(70 * time.Millisecond) {
			shared.Lock()
			time.Sleep(time.Millisecond)
			shared.Unlock()
		}
	})
	run(w, "a", func(ctx context.Context, _ *Host) {
		ran := func() {
			if w.during(2.01, 5.99) {
				w.Errorf("a ran")
			}
		}
		var callbacks sync.WaitGroup
		defer callbacks.Wait()
		callbacks.Add(3)
		callback := func() { ran(); callbacks.Done() }
		short, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		time.AfterFunc(3*time.Second, callback)
		context.AfterFunc(short, callback)
		context.AfterFunc(foreign, callback)
		for tick := time.Tick(90 * time.Millisecond); ctx.Err() == nil; ran() {
			shared.Lock()
			<-tick
			shared.Unlock()
		}
	})
}

func TestPauseStopsGoroutinesAndCallbacks(t *testing.T) {
	skipWithoutOverlay(t)
	for name, steps := range map[string]string{
		"one":         "pause a at 2s for 4s",
		"overlapping": "pause a at 2s for 4s; pause a at 3s for 1s",
		"adjacent":    "pause a at 2s for 2s; pause a at 3.999s for 2s",
	} {
		t.Run(name, func(t *testing.T) { require.NoError(t, replayed(t, Options{}, steps, still)) })
	}
	t.Run("too short", func(t *testing.T) {
		require.ErrorContains(t, replayed(t, Options{}, "pause a at 2s for 3s", still), "a ran")
	})
}

func TestPauseStopsWriteButNotPacketInFlight(t *testing.T) {
	skipWithoutOverlay(t)
	for event, arrival := range map[string]string{"send a to s": "at 3.", "send a": "ms: arrived"} {
		t.Run(event, func(t *testing.T) {
			err := replayed(t, Options{}, "pause a in "+event+" #1 for 3s", func(w *World) {
				run(w, "s", func(_ context.Context, h *Host) {
					accept(h, func(c net.Conn) {
						c.Read(make([]byte, 1))
						w.Errorf("arrived")
					})
				})
				run(w, "a", func(ctx context.Context, h *Host) {
					c, _ := h.DialContext(ctx, "tcp", "s:80")
					c.Write([]byte{1})
				})
			})
			require.ErrorContains(t, err, arrival)
		})
	}
}

func TestCrashEndsPause(t *testing.T) {
	skipWithoutOverlay(t)
	steps := "pause a at 2s for 4s; crash a at 3s for 100ms"
	require.NoError(t, replayed(t, Options{}, steps, func(w *World) {
		var disk atomic.Int64
		run(w, "a", func(ctx context.Context, _ *Host) {
			for n := disk.Load() + 1; ctx.Err() == nil; n++ {
				time.Sleep(70 * time.Millisecond)
				if disk.Swap(n) > n {
					w.Errorf("a crashed incarnation overwrote newer state")
				}
			}
		})
	}))
}

// A lazy worker in a package variable belongs to its first caller.
func TestPauseOfSharedWorkerDoesNotStall(t *testing.T) {
	skipWithoutOverlay(t)
	require.NoError(t, replayed(t, Options{}, "pause a at 2s for 4s", func(w *World) {
		jobs := make(chan int)
		start := sync.OnceFunc(func() {
			go func() {
				for {
					<-jobs
				}
			}()
		})
		for _, name := range []string{"a", "b"} {
			run(w, name, func(ctx context.Context, _ *Host) {
				for start(); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
					jobs <- 1
				}
			})
		}
	}))
}

// leased has workers that write well before their lease ends, unless they are paused.
func leased(isFenced bool) func(*World) {
	return func(w *World) {
		var expiry atomic.Int64
		for _, name := range []string{"a", "b"} {
			run(w, name, func(ctx context.Context, _ *Host) {
				for ; ctx.Err() == nil; time.Sleep(130 * time.Millisecond) {
					old, mine := expiry.Load(), time.Now().Add(2*time.Second).UnixNano()
					if old > time.Now().UnixNano() || !expiry.CompareAndSwap(old, mine) {
						continue
					}
					time.Sleep(time.Second)
					if isFenced && time.Now().UnixNano() >= mine {
						continue
					}
					if expiry.Load() != mine {
						w.Errorf("a write without the lease")
					}
				}
			})
		}
	}
}

func TestPausesAreDrawnOnlyOnRequest(t *testing.T) {
	const bug, untested = "a write without the lease", "^simtest: 12 runs .*pauses were not tested"
	for name, c := range map[string]struct {
		o        Options
		isFenced bool
		want     string
	}{
		"default":  {want: untested},
		"listed":   {o: Options{Faults: []string{"crash", "pause"}}, want: bug},
		"alone":    {o: Options{Faults: []string{"pause"}}, want: bug},
		"redirect": {o: Options{RedirectNet: true}, want: bug},
		"unlisted": {o: Options{RedirectNet: true, Faults: []string{"crash"}}, want: untested},
		"fenced": {
			Options{Faults: []string{"pause"}}, true, `12 runs .* pause [1-9].*identical[^;]*;[^;]*$`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "default" {
				skipWithoutOverlay(t)
			}
			c.o.Runs = 12
			text, err := searched(t, c.o, leased(c.isFenced))
			if err != nil {
				text = err.Error()
			}
			require.Regexp(t, c.want, text)
		})
	}
}

func TestPausesLeaveOtherRunsUnchanged(t *testing.T) {
	without := swarmOf(t, nil, "abc", "xa ab")
	with := swarmOf(t, slices.Concat(without.kinds, []string{"pause"}), "abc", "xa ab")
	alone := swarmOf(t, []string{"pause"}, "abc", "xa ab")
	for seed := range uint64(100) {
		require.Equal(t, without.draw(seed), with.draw(seed))
		require.Equal(t, without.drawQuorumRun(seed), with.drawQuorumRun(seed))
		require.Empty(t, without.drawPauseRun(seed))
		require.Empty(t, without.drawClientPauseRun(seed))
		require.True(t, plan{faults: with.drawPauseRun(seed)}.hasPause())
		require.False(t, slices.ContainsFunc(alone.drawPauseRun(seed), func(f simtime.Fault) bool {
			return f.Kind != "pause"
		}))
	}
}

// leaseStore is a counter with a lease of one second. It does not check who writes, but its
// increment is atomic.
func leaseStore(_ context.Context, h *Host) error {
	var expiry time.Time
	n := 0
	return serve(h, func(line string) (int, error) {
		switch line {
		case "lock":
			if time.Now().Before(expiry) {
				return 0, ErrRefused
			}
			expiry = time.Now().Add(time.Second)
		case "unlock":
			expiry = time.Time{}
		case "increment":
			n++
		default:
			fmt.Sscanf(line, "set %d", &n)
		}
		return n, nil
	})
}

// leasingClients has clients that count under a lease, after the given change to their code.
func leasingClients(change string) func(*World) {
	next := func(h *Host) (any, error) {
		c, err := h.DialContext(context.Background(), "tcp", "store:80") // it has no deadline
		if err != nil {
			return nil, err
		}
		defer c.Close()
		switch change {
		case "fixed":
			return call(h, "store", "increment")
		case "slower":
			time.Sleep(time.Millisecond)
		case "another call":
			call(h, "store", "ping")
		}
		n, err := call(h, "store", "lock")
		if err != nil {
			return nil, ErrRefused
		}
		defer call(h, "store", "unlock")
		fmt.Fprintf(c, "set %d\n", n+1)
		_, err = fmt.Fscan(c, &n)
		return n, err
	}
	return func(w *World) {
		w.Process("store", leaseStore)
		for _, name := range []string{"a", "b"} {
			w.Client(name, func(_ context.Context, c *Client) {
				for c.Next() {
					c.Do("next", func() (any, error) { return next(c.Host) })
				}
			})
		}
	}
}

func TestPrintedPauseOfClientSurvivesChanges(t *testing.T) {
	skipWithoutOverlay(t)
	o := Options{Model: counter, Faults: []string{"pause"}, Runs: 6}
	var plan string
	t.Run("found", func(t *testing.T) {
		err := find(t, o, leasingClients(""), func(c *campaign) {
			c.replays, c.day = 0, time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
		})
		require.ErrorContains(t, err, "Illegal")
		plan = printedPlan.FindStringSubmatch(err.Error())[1]
		require.Regexp(t, "pause [ab] ", plan)
	})
	for change, want := range map[string]string{
		"slower": "Illegal", "another call": "Illegal", "fixed": "^<nil>$",
	} {
		t.Run(change, func(t *testing.T) {
			Replay(t, func(t *testing.T) {
				require.Regexp(t, want, fmt.Sprint(Find(t, o, leasingClients(change))), plan)
			}, "", plan)
		})
	}
}

func TestEarlierPauseKeepsItsEndUpToTheLongestFault(t *testing.T) {
	const s = time.Second
	c := campaign{options: Options{Length: 10 * s}}
	moved := c.movePause(simtime.Fault{Kind: "pause", Who: []string{"a"}, For: 2 * s}, 5*s,
		[]effect{{"disk a", s, 2}, {"disk a", 4 * s, 2}, {"disk a", 7 * s, 1}})
	require.Equal(t, "[pause a in disk a #2 after 4s for 3.2s pause a in disk a #1 after 7s for 2.2s "+
		"pause a at 6.999999999s for 2.2s pause a in disk a #2 after 1s for 4s]", fmt.Sprint(moved[4:]))
	require.Equal(t, "pause a in disk a #2 after 4s for 3s", moved[0].String())
}
