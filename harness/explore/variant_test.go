package explore

import (
	"slices"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// If the leader never resends Prepare, only a takeover decides after that message is lost.
func TestOnlyAPatientModelRejectsANeedlessTakeover(t *testing.T) {
	neverResends := func(_ *core.Layout, in *core.Input, out *core.Output) {
		out.Send = slices.DeleteFunc(out.Send, func(m core.Message) bool {
			return in.Type == core.InputTimer && m.Type == core.MsgPrepare
		})
	}
	c := newConfig(t, &mutant{correct, neverResends}, Size{RMs: 2, Acceptors: 1, Leaders: 1})
	c.NonBlocking = true
	for isPatient, want := range map[bool]mc.Verdict{false: mc.Holds, true: mc.Violated} {
		r, err := Variant{Patient: isPatient}.Explore(*c, mc.Options{MaxStates: 100_000})
		require.NoError(t, err)
		require.Equal(t, want, r.Verdict, r.Violation)
	}
}
