//go:build unix

package main

import (
	"fmt"
	"slices"
	"time"
)

// window is a period, in nanoseconds since 1970.
type window struct{ from, to int64 }

// round is a window, with the time at which the previous fault ended.
type round struct {
	window
	calm int64
}

// latencies are the measured commit and recovery times.
type latencies struct {
	commits    []window        // including aborted and indeterminate ones
	faultFree  []round         // without a fault
	serverDown []round         // with one server down
	recoveries []time.Duration // from the kill of a service until recovery was complete
}

// checkLatencies prints the worst latencies, and returns a violation if a limit was exceeded. A
// busy machine causes outliers, so it checks the median, and raises each limit by twice the
// fault-free latency.
func (w *latencies) checkLatencies(grace time.Duration) (violation string) {
	quiet, dead := median(w.longest(w.faultFree)), w.longest(w.serverDown)
	for _, c := range []struct {
		what  string
		took  []time.Duration
		limit time.Duration
	}{
		{"slowest commit after a server crash", dead, 500 * time.Millisecond},
		{"recovery after a service crash", w.recoveries, grace + 2*time.Second},
	} {
		if len(c.took) == 0 {
			continue
		}
		usual := median(c.took)
		fmt.Printf("%s: maximum %v, median %v, limit %v\n", c.what, rounded(slices.Max(c.took)),
			rounded(usual), c.limit)
		if len(c.took) > 2 && usual > c.limit+2*quiet {
			violation = fmt.Sprintf("%s: median %v exceeds the limit of %v", c.what, rounded(usual), c.limit)
		}
	}
	fmt.Printf("slowest commit without a fault: median %v\n", rounded(quiet))
	return violation
}

// longest returns the duration of the slowest commit in each round. It ignores commits that began
// during the previous fault.
func (w *latencies) longest(rounds []round) (all []time.Duration) {
	for _, r := range rounds {
		most := int64(0)
		for _, c := range w.commits {
			if c.from >= r.calm && c.from < r.to && c.to > r.from {
				most = max(most, c.to-max(c.from, r.from))
			}
		}
		all = append(all, time.Duration(most))
	}
	return all
}

func median(list []time.Duration) time.Duration {
	if len(list) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(list))[len(list)/2]
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
