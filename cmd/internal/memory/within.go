package memory

import (
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// With more than largeHeap bytes of live data, garbage may add only largeGCPercent. Nearly all of a
// history or a schedule stays live, so Go's default would double the peak for little gain.
const (
	largeHeap      = 128 << 20
	largeGCPercent = 30
)

// Within returns the error of work, or abandons it before it exhausts the available bytes.
// The process must then exit. Go cannot recover from a failed allocation, so half of the memory is
// kept in reserve, for garbage and for the next large slice.
func Within(available int64, file, remedy string, work func() error) error {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}}
	metrics.Read(samples)
	maxLive := int64(samples[0].Value.Uint64()) + available/2
	mapped := int64(samples[1].Value.Uint64())
	previous := debug.SetMemoryLimit(-1)
	debug.SetMemoryLimit(min(previous, mapped+available/5*3))
	done := make(chan error, 1)
	go func() { done <- work() }()
	isTuned := os.Getenv("GOGC") != ""
	for tick := time.Tick(5 * time.Millisecond); ; {
		select {
		case err := <-done:
			debug.SetMemoryLimit(previous)
			return err
		case <-tick:
		}
		metrics.Read(samples)
		live := int64(samples[0].Value.Uint64())
		if live > largeHeap && !isTuned {
			debug.SetGCPercent(largeGCPercent)
			isTuned = true
		}
		if live > maxLive || int64(samples[1].Value.Uint64()) > mapped+available/4*3 {
			return fmt.Errorf("%s: %w", file, TooLarge(available, remedy))
		}
	}
}

// TooLarge returns the error for an input that does not fit into the available bytes.
func TooLarge(available int64, remedy string) error {
	return fmt.Errorf("too large for the %d MB of memory available: %s, or raise the memory limit",
		available/1_000_000, remedy)
}
