package tables

import (
	"context"
	"testing"

	"paxoscommit/txn/internal/cut"

	"github.com/stretchr/testify/require"
)

func readMarkers(t *testing.T, rows ...[]string) ([]cut.Marker, error) {
	s := Session(func(context.Context, string) ([][]string, error) { return rows, nil })
	return s.ReadMarkers(t.Context(), "shop", "query")
}

func TestMarkersOfRetiredDatabasesAreSkipped(t *testing.T) {
	markers, err := readMarkers(t,
		[]string{"marker", "1=a "}, []string{"marker", ""}, []string{"marker", "64= "})
	require.NoError(t, err)
	require.Equal(t, []cut.Marker{{Decider: 1, DatabaseID: "a"}, {Decider: 64}}, markers)
}

func TestMarkerWithoutValidNumberIsAnError(t *testing.T) {
	for _, members := range []string{"0=a ", "65=a ", "text"} {
		_, err := readMarkers(t, []string{"marker", members})
		require.ErrorContains(t, err, "invalid marker row", members)
	}
}

func TestKeysAndRangesAreParsedFromText(t *testing.T) {
	rows := [][]string{{"7", "1"}, {"8", "2"}}
	s := Session(func(context.Context, string) ([][]string, error) { return rows, nil })
	want := []cut.Key{{Range: 7, Seq: 1}, {Range: 8, Seq: 2}}
	keys, err := s.Committed(t.Context(), want)
	require.NoError(t, err)
	require.Equal(t, want, keys)
	ids, err := s.Ranges(t.Context(), []int64{7, 8, 9})
	require.NoError(t, err)
	require.Equal(t, []int64{7, 8}, ids)
}
