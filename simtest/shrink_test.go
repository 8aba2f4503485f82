package simtest

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var printedPlan = regexp.MustCompile(`SIMTEST_PLAY='(.*)'`)

// lateSync is a counter that takes the given time for a request, and syncs some time after it.
func lateSync(latency, window time.Duration) func(*World) {
	return system(func(h *Host) error {
		log := h.Log("given")
		given, _ := io.ReadAll(log)
		n := len(given)
		return accept(h, func(c net.Conn) {
			c.Read(make([]byte, 8))
			time.Sleep(latency)
			n++
			log.Write([]byte{1})
			fmt.Fprintln(c, n)
			time.Sleep(window)
			log.Sync()
		})
	}, "next")
}

func TestPrintedPlanSurvivesSlowerHandler(t *testing.T) {
	o := Options{Model: counter, Faults: []string{"crash"}, Length: 2 * time.Second}
	for _, window := range []time.Duration{time.Hour, 8 * time.Millisecond} {
		for _, seed := range []string{"1", "101", "201"} {
			var plan string
			t.Run(fmt.Sprint(window, "-", seed), func(t *testing.T) {
				t.Setenv("SIMTEST_SEED", seed)
				err := find(t, o, lateSync(0, window), func(c *campaign) { c.replays = 0 })
				require.ErrorContains(t, err, "Illegal")
				plan = printedPlan.FindStringSubmatch(err.Error())[1]
			})
			t.Run(fmt.Sprint(window, "-", seed, "-slower"), func(t *testing.T) {
				Replay(t, func(t *testing.T) {
					require.ErrorContains(t, Find(t, o, lateSync(time.Millisecond, window)), "Illegal", plan)
				}, "", plan)
			})
		}
	}
}
