package simtime

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

// IsExact reports whether Go's own random numbers follow from the virtual time, as they do with the
// overlay. That does not prove a run deterministic: compare World.Digest of two runs.
func IsExact(t *testing.T) bool {
	var drawn [2]uint64
	for i := range drawn {
		synctest.Test(t, func(*testing.T) { drawn[i] = rand.Uint64() })
	}
	return drawn[0] == drawn[1]
}
