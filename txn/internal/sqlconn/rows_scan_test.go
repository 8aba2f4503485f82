package sqlconn

import (
	"database/sql"
	"database/sql/driver"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// bufferScanner has one row, whose column is its buffer. As Go allows, it has no working Next.
type bufferScanner struct {
	driver.Rows
	buffer []byte
	isRead bool
	scans  int
}

func (s *bufferScanner) NextRow() error {
	if s.isRead {
		return io.EOF
	}
	s.isRead = true
	return nil
}

func (s *bufferScanner) ScanColumn(ctx driver.ScanContext, _ int, dest any) error {
	s.scans++
	return sql.ConvertAssign(ctx, dest, s.buffer)
}

func scanningRowsOf(g *Gate, inner driver.Rows) *scanningRows {
	return withColumnScanner(&rows{conn: &conn{connector{gate: g}}, inner: inner}).(*scanningRows)
}

// After Seal the commit owns the connection, and with it the buffer of the row.
func TestDriverScansNoColumnAfterSeal(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		inner := &bufferScanner{}
		r := scanningRowsOf(g, inner)
		require.NoError(t, r.NextRow())
		require.NoError(t, r.ScanColumn(driver.ScanContext{}, 0, new(string)))
		require.NoError(t, g.Seal(t.Context()))
		require.ErrorIs(t, r.NextRow(), sql.ErrTxDone)
		for _, dest := range []any{new(string), new(sql.RawBytes)} {
			require.ErrorIs(t, r.ScanColumn(driver.ScanContext{}, 0, dest), sql.ErrTxDone)
		}
		require.Equal(t, 1, inner.scans)
	})
}

// The next user of a connection that is back in its pool owns the buffer.
func TestDriverScansNoColumnAfterExposedConnectionIsClosed(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		exposed, err := g.Expose(t.Context())
		require.NoError(t, err)
		r := scanningRowsOf(g, &bufferScanner{})
		require.NoError(t, r.ScanColumn(driver.ScanContext{}, 0, new(string)))
		require.NoError(t, exposed.Close())
		require.ErrorIs(t, r.ScanColumn(driver.ScanContext{}, 0, new(string)), sql.ErrConnDone)
	})
}

// keptBytes is a sql.Scanner that keeps its argument.
type keptBytes []byte

func (k *keptBytes) Scan(value any) error {
	*k = value.([]byte)
	return nil
}

func TestScannedBytesDoNotShareTheBufferOfTheDriver(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		inner := &bufferScanner{buffer: []byte("text")}
		r := scanningRowsOf(g, inner)
		var got struct {
			raw          sql.RawBytes
			kept         keptBytes
			optionalRaw  *sql.RawBytes
			optionalKept *keptBytes
		}
		for _, dest := range []any{&got.raw, &got.kept, &got.optionalRaw, &got.optionalKept} {
			require.NoError(t, r.ScanColumn(driver.ScanContext{}, 0, dest))
		}
		clear(inner.buffer)
		for _, scanned := range [][]byte{got.raw, got.kept, *got.optionalRaw, *got.optionalKept} {
			require.Equal(t, "text", string(scanned))
		}
	})
}

// Only rows that another statement has disturbed explain a panic. Any other is a bug to show.
func TestOnlyPanicOfDisturbedRowsBecomesAnError(t *testing.T) {
	read := func(r *rows) error { return r.use(func() error { panic("index out of range") }) }
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		_, err := g.Tx().Query("stays open")
		require.NoError(t, err)
		_, err = g.Tx().Exec("disturbs")
		require.NoError(t, err)
		err = read(g.rows[0])
		require.ErrorIs(t, err, ErrRowsOpen)
		require.ErrorContains(t, err, "index out of range")
		require.Equal(t, []error{err}, d.errs)
	})
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		require.Panics(t, func() { _ = read(scanningRowsOf(g, &bufferScanner{}).rows) })
	})
}
