package simtest

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/simtime"
)

// played returns the result of a whole plan.
func played(t *testing.T, plan string, setup func(*World)) error {
	t.Helper()
	t.Setenv("SIMTEST_PLAY", plan)
	return find(t, Options{}, setup, func(*campaign) {})
}

var initialized = time.Now() // real time

func TestPlanOfPastDateKeepsItsVerdict(t *testing.T) {
	isPast := func() bool { return time.Now().Unix() < initialized.Unix() }
	always, never := func() bool { return true }, func() bool { return false }
	isThatDay := func() bool { return time.Now().UTC().Format(time.DateOnly) == "2026-03-31" }
	for name, c := range map[string]struct {
		failsAtStart, failsAtRestart func() bool
		want                         string
	}{
		"the past breaks a correct service":  {isPast, never, "<nil>"},
		"the past breaks one with a bug":     {isPast, always, "(?s)moved to tomorrow.*in life 2"},
		"the past hides the bug":             {never, func() bool { return !isPast() }, "in life 2"},
		"the bug needs the date":             {isThatDay, never, "in life 1"},
		"the bug needs the date and a crash": {never, isThatDay, "in life 2"},
		"a certificate has expired":          {func() bool { return !isPast() }, never, "<nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			err := played(t, "seed 1 on 2026-03-31+1s; crash a at 1s for 1s", oneProcess(func(h *Host) {
				if c.failsAtStart() || h.Life == 2 && c.failsAtRestart() {
					h.w.Errorf("in life %d", h.Life)
				}
			}))
			require.Regexp(t, c.want, fmt.Sprint(err))
		})
	}
}

func TestMovedPlanKeepsItsRandomNumbers(t *testing.T) {
	skipWithoutOverlay(t)
	var texts []string
	err := find(t, Options{}, oneProcess(func(h *Host) { h.w.Errorf("%d", rand.Uint64()) }),
		func(c *campaign) {
			c.shrinkRuns, c.replays = 0, 0
			for _, now := range []conditions{{}, {Delay: 48 * time.Hour}, {Schedule: 1}} {
				r, _ := c.run(plan{day: c.day, conditions: now}, false)
				texts = append(texts, r.Text)
			}
		})
	require.Error(t, err)
	require.Equal(t, texts[0], texts[1])
	require.NotEqual(t, texts[0], texts[2])
}

// The results are the same with and without the overlay.
func TestPlanKeepsTimingOfItsSyncs(t *testing.T) {
	for _, c := range []struct {
		suffix           string
		needsSlow, fails bool
	}{
		{"", false, true},
		{"", true, true},
		{"+1s", false, true},
		{"+1s", true, false},
		{"+1s with overlay", false, false},
		{"+1s with overlay", true, true},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			plan := "seed 1 on 2100-01-01" + c.suffix + "; crash a at 1s for 1s"
			err := played(t, plan, oneProcess(func(h *Host) {
				log, start := h.Log("x"), time.Now()
				log.Sync()
				if h.Life == 2 && c.needsSlow == (time.Since(start) > 0) {
					h.w.Errorf("the bug")
				}
			}))
			require.Regexp(t, map[bool]string{true: "the bug", false: "<nil>"}[c.fails], fmt.Sprint(err))
		})
	}
}

// The bug shows in one of four schedules, and the overlay alone would always take the same.
func TestOverlayVariesScheduleOfPlanFoundWithoutIt(t *testing.T) {
	skipWithoutOverlay(t)
	for side := range 4 {
		t.Run(fmt.Sprint(side), func(t *testing.T) {
			err := played(t, "seed 1 on 2100-01-01+1s; crash a at 1s for 1s", oneProcess(func(h *Host) {
				time.Sleep(rand.N(time.Millisecond))
				call(h, "a", "")
				if h.Life == 2 && rand.N(4) == side {
					h.w.Errorf("the bug")
				}
			}))
			require.ErrorContains(t, err, "the bug")
		})
	}
}

func TestMutexAroundSlowSyncIsNoBug(t *testing.T) {
	if testing.Short() || simtime.HasOwners() {
		t.Skip("waits for the stall detector, without the overlay: make test-all runs it")
	}
	for suffix, want := range map[string]string{"": "<nil>", "+1s with overlay": "needs the overlay"} {
		t.Run(want, func(t *testing.T) {
			t.Setenv("SIMTEST_PLAY", "seed 1 on 2100-01-01"+suffix+"; crash a at 1s for 1s")
			err := find(t, Options{}, oneProcess(func(h *Host) {
				var mu sync.Mutex
				log := h.Log("x")
				for range 2 {
					go func() { mu.Lock(); defer mu.Unlock(); log.Sync() }()
				}
			}), func(c *campaign) {
				if suffix != "" {
					c.maxStall = 2 * time.Second
				}
			})
			require.Contains(t, fmt.Sprint(err), want)
		})
	}
}

func TestSeedsVaryTheStart(t *testing.T) {
	for name, coin := range map[string]func() int64{
		"runtime":     rand.Int64,
		"second":      func() int64 { return time.Now().Unix() },
		"microsecond": func() int64 { return time.Now().UnixMicro() },
	} {
		for side := range int64(2) {
			t.Run(fmt.Sprint(name, side), func(t *testing.T) {
				_, err := searched(t, Options{}, oneProcess(func(h *Host) {
					if h.Life == 1 && coin()%2 == side {
						h.w.Errorf("this side")
					}
				}))
				require.ErrorContains(t, err, "this side")
			})
		}
	}
}
