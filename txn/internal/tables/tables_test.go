package tables

import (
	"context"
	"errors"
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

var errNoTable = errors.New("no such table")

// stubDialect returns the same rows for every statement, once it has tables.
type stubDialect struct {
	hasTables bool
	createErr error
	rows      [][]string
	succeeded int // statements
}

func (d *stubDialect) Query(context.Context, string) ([][]string, error) {
	if !d.hasTables {
		return nil, errNoTable
	}
	d.succeeded++
	return d.rows, nil
}

func (d *stubDialect) CreateTables(context.Context) error {
	d.hasTables = d.createErr == nil
	return d.createErr
}

func (d *stubDialect) IsNoTable(err error) bool { return errors.Is(err, errNoTable) }
func (d *stubDialect) IsHidden(error) bool      { return false }

func TestPeekRangeTreatsMissingTableAsEmpty(t *testing.T) {
	found := stubDialect{hasTables: true, rows: [][]string{{"7"}}}
	for _, d := range []stubDialect{{}, {hasTables: true}, found} {
		exists, err := NewPortable(&d).PeekRange(t.Context(), 7)
		require.NoError(t, err)
		require.Equal(t, d.rows != nil, exists)
	}
}

func TestInsertHeuristicCreatesMissingTables(t *testing.T) {
	d := &stubDialect{createErr: errors.New("permission denied")}
	require.ErrorIs(t, NewPortable(d).InsertHeuristic(t.Context(), core.TxID{}, true), d.createErr)
	d.createErr = nil
	require.NoError(t, NewPortable(d).InsertHeuristic(t.Context(), core.TxID{}, true))
	require.Equal(t, 1, d.succeeded)
}
