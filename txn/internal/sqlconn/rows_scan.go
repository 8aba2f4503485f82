package sqlconn

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
)

// withColumnScanner adds driver.RowsColumnScanner if the driver's rows have it. database/sql then
// never calls their Next, and so neither do we.
func withColumnScanner(r *rows) driver.Rows {
	if scanner, ok := r.inner.(driver.RowsColumnScanner); ok {
		return &scanningRows{rows: r, scanner: scanner}
	}
	return r
}

type scanningRows struct {
	*rows
	scanner driver.RowsColumnScanner
	column  any // the latest copy; a local variable would cost an allocation
}

func (r *scanningRows) NextRow() error {
	return r.use(func() error { return r.noteRow(r.scanner.NextRow()) })
}

// ScanColumn fails after Seal. A type that asks for the driver's memory, as pgtype.DriverBytes
// does, gets it until the rows close. Seal closes them, like the end of a plain transaction.
func (r *scanningRows) ScanColumn(ctx driver.ScanContext, i int, dest any) error {
	if !takesCopy(dest) {
		return r.scanInDriver(ctx, i, dest)
	}
	// Bytes that are scanned into an any are copied.
	if err := r.scanInDriver(ctx, i, &r.column); err != nil {
		return err
	}
	return sql.ConvertAssign(ctx, dest, r.column)
}

// scanInDriver does no I/O, so it saves the connection's own locks, which would cost a quarter of
// the time. Only an exposed connection needs them: it may be back in its pool.
func (r *scanningRows) scanInDriver(ctx driver.ScanContext, i int, dest any) error {
	g := r.conn.gate
	scan := func(driver.Conn) error {
		return r.call(func() error { return r.scanner.ScanColumn(ctx, i, dest) })
	}
	return g.Guard(func() error {
		if g.exposed != nil {
			return Raw(g.conn, scan)
		}
		return scan(nil)
	})
}

// takesCopy reports whether dest may keep its bytes after Seal, when the driver reuses its buffer
// (mutant scan-shares-buffer). A sql.Scanner also runs outside the gate, so it cannot delay Seal.
func takesCopy(dest any) bool {
	switch dest.(type) {
	case *sql.RawBytes, **sql.RawBytes:
		return true
	case nil, *[]byte, *any, *string, *bool, *int, *int64, *float64: // the usual types, sooner
		return false
	case sql.Scanner: // pgx unwraps the result of pgtype.Map.SQLScanner, and then scans more types
		return reflect.TypeOf(dest).String() != "*pgtype.sqlScannerWrapper"
	}
	t := reflect.TypeOf(dest)
	return t.Kind() == reflect.Pointer && t.Elem().Implements(reflect.TypeFor[sql.Scanner]())
}
