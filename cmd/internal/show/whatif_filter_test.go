package show

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/harness"
)

// The coordinator crashes while the first transaction is in doubt. The second has not begun.
func TestShadingCountsOnlyTheTransactionShown(t *testing.T) {
	c, err := drill.NewConfig(twophase.Protocol{}, core.Sizes{RMs: 2})
	require.NoError(t, err)
	first, second := c.Txns[0], c.Txns[0]
	second.ID.Origin++
	c.Txns = append(c.Txns, second)
	s, w := &harness.Schedule{Config: *c}, harness.NewWorld(c)
	take := func(a harness.Action) { s.Actions = append(s.Actions, harness.Line{Action: a}) }
	takeFirst := func(kind harness.ActionType) bool {
		a, ok := w.Choose(kind, 0)
		return ok && drill.Take(w, take, a)
	}
	require.True(t, takeFirst(harness.Begin))
	for drill.StateOf(w, 0, 1) != drill.Blocked {
		require.True(t, takeFirst(harness.Deliver) || takeFirst(harness.Sync))
	}
	coordinator := c.Layout.NodeOf(c.Layout.Coordinator(0))
	take(Dies.Of(coordinator))
	all := New(s, core.TxID{})
	end := all.World(len(all.Rows))
	require.False(t, end.Up(coordinator))

	require.Equal(t, Doubt, all.assess(end, coordinator))
	require.Equal(t, Doubt, New(s, first.ID).assess(end, coordinator))
	require.Equal(t, NoDanger, New(s, second.ID).assess(end, coordinator))
}
