package simtime

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

// IsExact reports whether the runtime overlay is active, so that Go's own random numbers are
// determined by the virtual time. That does not prove a run deterministic: compare World.Digest of
// two runs.
func IsExact(t *testing.T) bool {
	var drawn [2]uint64
	for i := range drawn {
		synctest.Test(t, func(*testing.T) { drawn[i] = rand.Uint64() })
	}
	return drawn[0] == drawn[1]
}
