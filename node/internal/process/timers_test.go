package process

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// TestTimersFireWhenDue compares timers that are armed and stopped at random with what they
// should do. The process that a timer waits for does not make it another timer, so each Await is
// drawn at random.
func TestTimersFireWhenDue(t *testing.T) {
	waits := []time.Duration{200, 400, 800, 1600, 2000} // milliseconds; the last one from then on
	type model struct {
		armed  bool
		since  time.Time
		before int // how often it has rung and was armed again
	}
	synctest.Test(t, func(t *testing.T) {
		rng, pauses := rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(3, 4))
		timing, h := DefaultTiming(), NewHost()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go h.Run(ctx) //nolint:errcheck // nothing fails
		var ts timers
		ts.stopAll()
		models, rings := [4]model{}, 0
		draw := func(i int) core.Timer {
			return core.Timer{
				Kind: core.TimerRetry, Role: core.Role{Kind: core.RM, ID: uint8(i)},
				Await: core.Await{Kind: core.Leader, IDs: core.Set(rng.Uint64())},
			}
		}
		var arm func(i int)
		arm = func(i int) {
			m := &models[i]
			m.armed, m.since = true, time.Now()
			ts.arm(h, &timing, draw(i), func() {
				require.True(t, m.armed, "it was stopped, or has rung already")
				wait := waits[min(m.before, len(waits)-1)] * time.Millisecond
				require.GreaterOrEqual(t, time.Since(m.since), wait)
				require.LessOrEqual(t, time.Since(m.since), wait+wait/2+time.Second, "the host is busy too")
				rings++
				m.armed, m.before = false, m.before+1
				if rng.IntN(4) > 0 {
					arm(i)
				} else {
					m.before = 0
				}
			})
		}
		for range 1000 {
			h.Do(func() {
				time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond) // meanwhile one may be due
				if i := rng.IntN(len(models)); rng.IntN(2) == 0 {
					arm(i)
				} else {
					ts.disarm(draw(i))
					models[i] = model{}
				}
			})
			time.Sleep(time.Duration(pauses.IntN(3000)) * time.Millisecond)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		for _, m := range models {
			require.False(t, m.armed, "it has not rung")
		}
		require.Greater(t, rings, 1000)
		require.Empty(t, ts.armed, "timers that are over take room")
	})
}

func TestScheduleOfTakeOver(t *testing.T) {
	timing := DefaultTiming()
	timing.LongestTakeOver = time.Minute
	timing.Random = func(time.Duration) time.Duration { return 0 }
	schedule := func(kind core.TimerKind, sync time.Duration) (seconds []float64) {
		for before := range 9 {
			timer := core.Timer{Kind: kind, Role: core.Role{Kind: core.Leader, ID: 1}}
			seconds = append(seconds, timing.delay(timer, before, sync).Seconds())
		}
		return seconds
	}
	require.Equal(t, []float64{.5, 1, 2, 4, 8, 16, 32, 60, 60}, schedule(core.TimerTakeOver, 0))
	require.Equal(t, []float64{.5, 7, 8, 10, 14, 22, 38, 60, 60},
		schedule(core.TimerTakeOver, time.Second))
	require.Equal(t, []float64{.2, .4, .8, 1.6, 2, 2, 2, 2, 2}, schedule(core.TimerRetry, time.Second))
}
