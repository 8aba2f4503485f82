package sqlconn

import (
	"database/sql/driver"
	"testing"

	"github.com/stretchr/testify/require"
)

// countingScanner counts the calls of its ScanColumn.
type countingScanner struct {
	driver.RowsColumnScanner
	scans int
}

func (s *countingScanner) ScanColumn(driver.ScanContext, int, any) error {
	s.scans++
	return nil
}

// After Seal the commit owns the connection, and with it the buffer of the row.
func TestDriverScansNoColumnAfterSeal(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		inner := &countingScanner{}
		r := withColumnScanner(&rows{conn: &conn{connector{gate: g}}, inner: inner}).(*scanningRows)
		require.NoError(t, r.ScanColumn(driver.ScanContext{}, 0, new([]int)))
		scans := inner.scans
		require.NotZero(t, scans)
		require.NoError(t, g.Seal(t.Context()))
		require.Error(t, r.ScanColumn(driver.ScanContext{}, 0, new([]int)))
		require.Equal(t, scans, inner.scans)
	})
}
