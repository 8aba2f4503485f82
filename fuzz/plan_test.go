package fuzz

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
)

// A custom type needs up to 63 bits, so it does not fit into an int on a 32-bit machine. The last
// type here does not fit on any machine.
func TestWideMessageTypeIsNotTakenForBuiltIn(t *testing.T) {
	p := plan{trap: core.FullSet(1)}
	for i := range p.late {
		p.late[i] = 1 // a lateness that no custom type gets
	}
	for _, wide := range []core.MsgType{1<<31 | 1, 1<<32 | 1, 1<<63 | 1} {
		traps := map[bool]bool{}
		for p.customSeed = range uint64(64) {
			require.True(t, p.lateness(wide) != 1, "type %#x", uint64(wide))
			traps[p.traps(wide)] = true
		}
		require.Equal(t, 2, len(traps), "type %#x is a trap in only some runs", uint64(wide))
	}
}
