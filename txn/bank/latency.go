//go:build unix

package main

import (
	"fmt"
	"slices"
	"time"
)

// window is a period, in nanoseconds since 1970.
type window struct{ from, to int64 }

// round is a window, and when the fault before it was over.
type round struct {
	window
	calm int64
}

// waits are what people had to wait for.
type waits struct {
	commits []window        // also those that aborted or stayed unknown
	quiet   []round         // nothing was wrong
	dead    []round         // one server was dead
	healed  []time.Duration // until nothing was left of a dead service
}

// judgeWaits prints the longest waits, and returns what was too slow. On a busy machine single
// commits take long without a reason. So it judges the median, and allows as much more as commits
// take here while nothing is wrong.
func (w *waits) judgeWaits(grace time.Duration) (wrong string) {
	quiet, dead := median(w.longest(w.quiet)), w.longest(w.dead)
	for _, c := range []struct {
		what  string
		took  []time.Duration
		limit time.Duration
	}{
		{"after the death of a server the longest commit took", dead, 500 * time.Millisecond},
		{"what a dead service left was gone after", w.healed, grace + 2*time.Second},
	} {
		if len(c.took) == 0 {
			continue
		}
		usual := median(c.took)
		fmt.Printf("%s %v at the most, usually %v; want %v\n", c.what, rounded(slices.Max(c.took)),
			rounded(usual), c.limit)
		if len(c.took) > 2 && usual > c.limit+2*quiet {
			wrong = fmt.Sprintf("%s %v, and not %v", c.what, rounded(usual), c.limit)
		}
	}
	fmt.Printf("while nothing was wrong the longest commit usually took %v\n", rounded(quiet))
	return wrong
}

// longest returns for each round how long the slowest commit took in it. One that began before the
// last fault was over may still wait for that.
func (w *waits) longest(rounds []round) (all []time.Duration) {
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
