package simtime

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// IsExact reports whether the runtime overlay is active, so that Go's own random numbers are
// determined by the virtual time. That does not prove a run deterministic: compare World.Digest of
// two runs. No other test may run meanwhile: with the overlay, a bubble that waits for a mutex of
// package testing counts as deadlocked. HasOwners has no such limit.
func IsExact(t *testing.T) bool {
	var drawn [2]uint64
	for i := range drawn {
		synctest.Test(t, func(*testing.T) { drawn[i] = rand.Uint64() })
	}
	return drawn[0] == drawn[1]
}

// ShiftRandom makes the overlay, if it is active, draw the random numbers of this bubble as if its
// clock were ahead by d.
func ShiftRandom(d time.Duration) {
	if hooks != nil {
		hooks.SimShift(int64(d))
	}
}
