package show

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/harness"
)

// The what-if analysis agrees with drill matrix at every step.
func TestWhatIfAgreesWithDrills(t *testing.T) {
	found := map[Danger]int{}
	for _, p := range protocols() {
		cfg, err := drill.NewConfig(p, core.Sizes{RMs: 2, Acceptors: 3, Leaders: 2})
		require.NoError(t, err)
		if cfg.Layout.Replicas > 0 { // with replicas the matrix partitions several nodes at once
			continue
		}
		for failure, role := range map[Failure]core.Role{
			Dies: cfg.Layout.Coordinator(0), CutOff: {Kind: core.RM, ID: 2},
		} {
			f := drill.Failure{Die: []core.Role{role}}
			if failure == CutOff {
				f = drill.Failure{Cut: []core.Role{role}}
			}
			for k := 0; ; k++ {
				r, err := drill.Run(cfg, drill.Before(k), f)
				if errors.Is(err, drill.ErrStep) {
					break
				}
				require.NoError(t, err)
				want := NoDanger
				for i, s := range r.RMs {
					switch {
					case s != drill.Blocked:
					case failure == CutOff && uint8(i+1) == role.ID:
						want = max(want, Stranded)
					default:
						want = Doubt
					}
				}
				if r.Splits() || r.Broken != nil {
					want = Split
				}
				s := *r.Schedule
				s.Actions = s.Actions[:r.Failed]
				picture := New(&s, core.TxID{})
				picture.WhatIf(failure, r.Failed-1, r.Failed)
				got := picture.DangerAt(r.Failed-1, cfg.Layout.NodeOf(role))
				require.Equal(t, want, got, "%s, failure %d, before message %d", p.Name(), failure, k)
				found[got]++
			}
		}
	}
	require.Len(t, found, 4, "some of each: %v", found)
}

// In two-phase commit the first participant votes before the coordinator knows of the transaction.
// So a coordinator crash is harmful until both participants have the outcome. An exercise in
// docs/learn/debugger.md asks for that step.
func TestCoordinatorCrashBlocksUntilBothHaveOutcome(t *testing.T) {
	cfg, err := drill.NewConfig(twophase.Protocol{}, core.Sizes{RMs: 2})
	require.NoError(t, err)
	tm := cfg.Layout.Coordinator(0)
	r, err := drill.Run(cfg, drill.AtEnd, drill.Failure{Die: []core.Role{tm}})
	require.NoError(t, err)
	s := *r.Schedule
	s.Actions = s.Actions[:r.Failed]
	picture := New(&s, core.TxID{})
	picture.WhatIf(Dies, 0, r.Failed)
	told, rows := 0, [3]int{}
	for i, line := range s.Actions {
		if a := line.Action; a.Type == harness.Deliver && a.Msg.From == tm &&
			a.Msg.Type == core.MsgCommit {
			told++
		}
		want := Doubt
		if told == 2 {
			want = NoDanger
		}
		rows[told]++
		require.Equal(t, want, picture.DangerAt(i, cfg.Layout.NodeOf(tm)), "after step %d", i)
	}
	require.NotContains(t, rows, 0)
}
