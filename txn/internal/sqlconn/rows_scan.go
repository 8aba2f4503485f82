package sqlconn

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
	"time"
)

// withColumnScanner adds driver.RowsColumnScanner if the driver's rows have it. pgx needs that to
// scan an array into a slice.
func withColumnScanner(r *rows) driver.Rows {
	if scanner, ok := r.inner.(driver.RowsColumnScanner); ok {
		return &scanningRows{rows: r, scanner: scanner}
	}
	return r
}

type scanningRows struct {
	*rows
	scanner driver.RowsColumnScanner
	values  []driver.Value // of the current row

	isProbed, canScan bool // see driverHasRow
}

func (r *scanningRows) NextRow() error {
	if len(r.values) != len(r.columns) {
		r.values = make([]driver.Value, len(r.columns))
	}
	return r.Next(r.values)
}

// ScanColumn either converts the copy that Next has made, or lets the driver scan. It chooses in
// advance, because database/sql would fill a named []byte without calling its method ScanBytes.
func (r *scanningRows) ScanColumn(ctx driver.ScanContext, i int, dest any) error {
	if takesCopy(dest) || !r.driverHasRow(ctx, i) {
		return sql.ConvertAssign(ctx, dest, r.values[i])
	}
	return r.scanInDriver(ctx, i, dest)
}

// driverHasRow reports whether the driver can scan a row that its Next has read. pgx can.
// go-sql-driver/mysql cannot, but has no conversions of its own either.
func (r *scanningRows) driverHasRow(ctx driver.ScanContext, i int) bool {
	if !r.isProbed {
		r.isProbed = true
		r.canScan = ignoreSealed(r.scanInDriver(ctx, i, new(any))) == nil
	}
	return r.canScan
}

// scanInDriver fails after Seal. A type that asks for the driver's memory, as pgtype.DriverBytes
// does, gets it until the rows close. Seal closes them, like the end of a plain transaction.
func (r *scanningRows) scanInDriver(ctx driver.ScanContext, i int, dest any) error {
	return r.conn.gate.use(func(driver.Conn) error { return r.scanner.ScanColumn(ctx, i, dest) })
}

// takesCopy reports whether dest gets the value that Next has copied. A sql.RawBytes or a
// sql.Scanner must, because it may keep the bytes after Seal. For the other types it saves time.
func takesCopy(dest any) bool {
	switch dest.(type) {
	case nil, *sql.RawBytes, *[]byte, *any, *string, *bool, *int, *int64, *float64, *time.Time:
		return true
	case sql.Scanner: // pgx unwraps the result of pgtype.Map.SQLScanner, and then scans more types
		return reflect.TypeOf(dest).String() != "*pgtype.sqlScannerWrapper"
	}
	t := reflect.TypeOf(dest)
	return t.Kind() == reflect.Pointer && t.Elem().Implements(reflect.TypeFor[sql.Scanner]())
}
