package fuzz

import (
	"fmt"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/fuzz/internal/require"
)

// limited is a protocol of which only the limits matter.
type limited struct {
	twophase.Protocol
	least, most core.Sizes
}

func (p limited) Limits() (least, most core.Sizes) { return p.least, p.most }

// Each class that the limits permit gets a tenth of the runs: the smallest group, and the next
// two. A lower limit of three must not turn the pairs into groups of three.
func TestLimitsRemoveNoClassOfGroups(t *testing.T) {
	const draws = 4000
	groups := map[string]func(*core.Sizes) *int{
		"acceptors": func(s *core.Sizes) *int { return &s.Acceptors },
		"leaders":   func(s *core.Sizes) *int { return &s.Leaders },
		"replicas":  func(s *core.Sizes) *int { return &s.Replicas },
	}
	for name, group := range groups {
		for _, c := range []struct {
			least, most int
			want        []int
		}{
			{1, 5, []int{1, 2, 3, 5}},
			{2, 5, []int{2, 3, 5}},
			{3, 4, []int{3, 4}},
			{3, 5, []int{3, 4, 5}},
			{4, 5, []int{4, 5}},
			{4, 7, []int{4, 5, 6}},
			{5, 7, []int{5, 6, 7}},
		} {
			p := limited{least: core.Sizes{RMs: 1}, most: core.Sizes{RMs: 1}}
			if name == "leaders" && c.least > 2 { // they form quorums even beside acceptors
				p.least.Acceptors, p.most.Acceptors = 1, 1
			}
			*group(&p.least), *group(&p.most) = c.least, c.most
			r, runs := newRunner(&Options{Protocol: p}), map[int]int{}
			for range draws {
				sizes := r.drawer.drawSizes(false)
				runs[*group(&sizes)]++
			}
			what := fmt.Sprintf("%d to %d %s: %v", c.least, c.most, name, runs)
			for _, n := range c.want {
				require.True(t, runs[n] >= draws/10, what)
			}
			require.True(t, c.least < 3 || runs[c.least] > draws/2, what)
			for n := range runs {
				require.True(t, c.least <= n && n <= c.most, what)
			}
		}
	}
}

// A bare majority of four is three, so no other recovery shows a quorum of one half.
func TestRecoveriesOftenReachHalfOfAnEvenGroup(t *testing.T) {
	const draws = 400
	for kind, sizes := range map[core.RoleKind]core.Sizes{
		core.Acceptor: {RMs: 1, Acceptors: 4},
		core.RM:       {RMs: 1, Replicas: 4},
	} {
		r, halves := newRunner(&Options{Protocol: limited{least: sizes, most: sizes}}), 0
		layout, err := core.NewLayout(sizes)
		require.NoError(t, err)
		r.config.Layout = *layout
		for range draws {
			var q round
			r.drawQuorum(&q)
			if q.absent[kind].Len() == 2 {
				halves++
			}
		}
		require.True(t, halves > draws/3, "%v: %d of %d", kind, halves, draws)
	}
}
