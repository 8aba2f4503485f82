package postgres

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPositionHasSystemIdentifierOfServer(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	require.NoError(t, f.ReadPosition(f.ctx))
	want := f.admin("select system_identifier from pg_control_system()")[0]
	require.Equal(t, want, f.LatestPosition().System)
}

func TestPositionsRevealFailoversAndRestores(t *testing.T) {
	for _, c := range []struct {
		before, now                string
		mayHaveLost, isOneFailover bool
	}{
		{"00000001 5", "00000001 5", false, false},
		{"00000001 5", "00000001 6", false, false},
		{"00000001 5", "00000001 4", true, false},
		{"00000001 5", "00000002 6", true, true},
		{"00000009 5", "0000000A 6", true, true},
		{"00000001 5", "00000003 6", true, false},
		{"00000002 5", "00000001 6", true, false},
		{"00000001 5@7", "00000001 6@7", false, false},
		{"00000001 5@7", "00000001 6@8", true, false},
		{"00000001 5@7", "00000002 6@8", true, false},
		{"", "00000001 5", false, false},
		{"00000001 5", "", false, false},
	} {
		before, now := at(t, c.before), at(t, c.now)
		require.Equal(t, c.mayHaveLost, before.mayHaveLost(now), "%+v", c)
		require.Equal(t, c.isOneFailover, before.isOneFailoverBefore(now), "%+v", c)
	}
}

func at(t *testing.T, text string) WALPosition {
	m, err := parsePosition(text)
	require.NoError(t, err)
	return m
}
