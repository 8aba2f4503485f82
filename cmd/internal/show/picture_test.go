package show

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/fuzz"
)

func TestInDoubtAtEndAgreesWithThePicture(t *testing.T) {
	o := fuzz.Options{Protocol: twophase.Protocol{}, Faults: fuzz.AllFaults, Seed: 5, Txns: 1}
	blocked := 0
	for run := range uint64(40) {
		s, err := o.Schedule(run)
		require.NoError(t, err)
		for _, length := range []int{len(s.Actions), len(s.Actions) / 2} {
			s.Actions = s.Actions[:length]
			p := New(s, core.TxID{})
			want := p.namesOf(p.waiting)
			require.Equal(t, want, InDoubtAtEnd(s), "run %d, %d actions", run, length)
			if want != "" {
				blocked++
			}
		}
	}
	require.Positive(t, blocked)
}
