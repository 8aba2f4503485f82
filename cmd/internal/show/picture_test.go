package show

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/fuzz"
)

func TestLeftInDoubtAgreesWithThePicture(t *testing.T) {
	o := fuzz.Options{Protocol: twophase.Protocol{}, Faults: fuzz.AllFaults, Seed: 5, Txns: 1}
	blocked := 0
	for run := range uint64(40) {
		s, err := o.Schedule(run)
		require.NoError(t, err)
		for _, length := range []int{len(s.Actions), len(s.Actions) / 2} {
			s.Actions = s.Actions[:length]
			want := New(s, core.TxID{}).doubters()
			require.Equal(t, want, LeftInDoubt(s), "run %d, %d actions", run, length)
			if want != "" {
				blocked++
			}
		}
	}
	require.Positive(t, blocked)
}
