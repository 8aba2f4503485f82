package txn

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// episode is a slowRun in which the first database is slow only for a while. Its tests measure what
// the learned timeouts cost afterward. SIM_RUNS sets the number of seeds, and SIM_FIXED=1 fixes the
// timeouts at 3 and 5 seconds, for comparison.
type episode struct {
	slowRun
	deadline            time.Duration // of a caller
	isDoomed            atomic.Bool   // the victim crashes after its next prepare
	successes, failures atomic.Int64
}

// runEpisodes requires that measure returns at most limit, for each seed in both commit modes.
func runEpisodes(t *testing.T, deadline time.Duration, limit int, measure func(*episode) int) {
	t.Helper()
	skipShort(t)
	defer stabilizeScheduling()()
	for _, isPaxos := range []bool{false, true} {
		var results []int
		for seed := range envInt("SIM_RUNS", 2) {
			runtime.GC()
			e := &episode{deadline: deadline}
			e.slowPlan = slowPlan{seed: seed, isPaxos: isPaxos, databases: 2}
			var split error
			require.NoError(t, simtime.Run(t, func(*testing.T) {
				var stopLoad func()
				e.load, stopLoad = context.WithCancel(context.Background())
				e.startDatabases()
				e.startService("busy", 12)
				e.startService("victim", 1)
				time.Sleep(5*time.Second + time.Duration(seed)*1700*time.Millisecond)
				results = append(results, measure(e))
				stopLoad()
				time.Sleep(30 * time.Second)
				e.locked(func() { split = e.checkAtomicity() })
				_ = e.w.Stop()            // it reports the requests to a silent host,
				time.Sleep(2 * silentFor) // which have ended now
			}))
			require.NoError(t, split)
		}
		t.Logf("paxos=%t: %d to %d", isPaxos, slices.Min(results), slices.Max(results))
		if slices.Max(results) > limit {
			t.Errorf("paxos=%t: the seeds give %v, want at most %d", isPaxos, results, limit)
		}
	}
}

func (e *episode) startService(name string, callers int) {
	configure := func(c *Config) {
		if envInt("SIM_FIXED", 0) != 0 {
			c.Grace, c.AnswerTime = baseGrace, baseAnswerTime
		}
		c.stage = func(stage string) {
			if name == "victim" && stage == "prepared" && e.isDoomed.Load() {
				e.w.Begin(simtime.Fault{Kind: "crash", Who: []string{name}, For: time.Second})
			}
		}
	}
	e.w.Process(name, e.service(func(ctx context.Context, s *slowService) {
		for range callers {
			go e.call(ctx, s)
		}
	}, configure))
}

func (e *episode) call(ctx context.Context, s *slowService) {
	for sleep(ctx, s.config.random(2*time.Second)) && e.load.Err() == nil {
		if e.writeWithin(ctx, e.deadline, s, core.SetOf(1, 2)) == nil {
			e.successes.Add(1)
		} else {
			e.failures.Add(1)
		}
	}
}

func (e *episode) preparedBy(service string) (xids []string) {
	for _, d := range e.dbs {
		d.mu.Lock()
		for name := range d.prepared {
			if d.preparedBy[name[:strings.LastIndexByte(name, '_')]].h.Name == service {
				xids = append(xids, name)
			}
		}
		d.mu.Unlock()
	}
	return xids
}

func (e *episode) stallWrites(d *simDB, lasts time.Duration) {
	d.stalledUntil.Store(time.Now().Add(lasts).UnixNano())
	time.Sleep(lasts)
}

// promote ends the silence. The new primary has none of the sessions that held branches.
func (e *episode) promote(d *simDB) {
	d.slowness.Store(nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range d.prepared {
		b.by = nil
	}
}

const (
	episodeLimit = 180 // seconds
	silentFor    = 10 * time.Minute
)

func secondsUntil(holds func() bool) int {
	begun := time.Now()
	for !holds() && time.Since(begun) < episodeLimit*time.Second {
		time.Sleep(200 * time.Millisecond)
	}
	return int(time.Since(begun).Round(time.Second).Seconds())
}

// Writes stall once, and are fast again when a service crashes. The result is how many seconds its
// locks last.
func TestLivenessAfterStall(t *testing.T) {
	runEpisodes(t, 3*time.Second, 12, func(e *episode) int {
		e.stallWrites(e.dbs[0], 10*time.Second)
		time.Sleep(time.Second)
		e.isDoomed.Store(true)
		if secondsUntil(func() bool { return e.preparedBy("victim") != nil }) == episodeLimit {
			return episodeLimit
		}
		return secondsUntil(func() bool { return e.preparedBy("victim") == nil })
	})
}

// A primary is slow, and then silent for 20 to 60 seconds. The result is how many seconds after the
// promotion the service commits again, with its earlier locks released.
func TestLivenessAfterFailoverOfSlowDatabase(t *testing.T) {
	for _, sync := range []time.Duration{2500 * time.Millisecond, 6 * time.Second} {
		t.Run(fmt.Sprint(sync), func(t *testing.T) {
			runEpisodes(t, 3*time.Second, 21, func(e *episode) int {
				e.dbs[0].slowness.Store(&simDelays{sync: sync})
				time.Sleep(12*time.Second + time.Duration(e.seed)*1300*time.Millisecond)
				e.dbs[0].slowness.Store(&simDelays{roundTrip: silentFor})
				time.Sleep(time.Duration(20+5*(e.seed*4%9)) * time.Second)
				e.promote(e.dbs[0])
				before, old := e.successes.Load(), e.preparedBy("busy")
				isOld := func(xid string) bool { return slices.Contains(old, xid) }
				return secondsUntil(func() bool {
					return e.successes.Load() > before+10 && !slices.ContainsFunc(e.preparedBy("busy"), isOld)
				})
			})
		})
	}
}

// Each pause comes when the previous one is forgotten. The result is the number of failed calls.
func TestLivenessWithRecurringPauses(t *testing.T) {
	runEpisodes(t, time.Minute, 0, func(e *episode) int {
		for i := range 4 {
			e.stallWrites(e.dbs[i%2], time.Duration(4+2*i)*time.Second)
			before := e.successes.Load()
			time.Sleep(20 * time.Second)
			if e.successes.Load() == before {
				e.failures.Add(1)
			}
		}
		return int(e.failures.Load())
	})
}
