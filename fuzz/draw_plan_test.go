package fuzz

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
)

// A custom type has up to 63 bits, so it may not fit into a 32-bit int. The last value, which Own
// cannot return, also overflows a 64-bit int, so that the test can fail on any platform.
func TestWideMessageTypeIsNotTreatedAsBuiltIn(t *testing.T) {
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
		require.Equal(t, 2, len(traps), "type %#x must be a trap in only some runs", uint64(wide))
	}
}
