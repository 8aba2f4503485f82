package sqlconn

import (
	"database/sql/driver"
	"fmt"
	"io"
	"reflect"
	"slices"
)

// rows passes the driver's rows, and their optional interfaces, through the gate.
type rows struct {
	conn    *conn
	inner   driver.Rows
	query   string
	hasRow  bool
	stop    func() // ends the context of the query
	columns []string

	isDisturbed bool // another statement has reached the driver while the rows were open
}

func (r *rows) Columns() []string { return r.columns }

// use passes a call of the driver's rows through the gate.
func (r *rows) use(f func() error) error {
	return r.conn.gate.use(func(driver.Conn) error { return r.call(f) })
}

// call calls the driver's rows. If pgx rejects a statement because rows are open, it can forget
// their columns, and then panics when they are read. That becomes the error that names the cause
// (mutant disturbed-rows-panic).
func (r *rows) call(f func() error) (err error) {
	if r.isDisturbed {
		defer func() {
			if p := recover(); p != nil {
				err = r.conn.report(fmt.Errorf("%w; reading them has panicked: %v", ErrRowsOpen, p))
			}
		}()
	}
	return f()
}

// Next copies []byte values, because Seal lets the driver reuse its buffer while the caller may
// still hold a sql.RawBytes. Each copy is new, as with pgx, because some Scanners keep it.
func (r *rows) Next(values []driver.Value) error {
	return r.use(func() error {
		if err := r.noteRow(r.inner.Next(values)); err != nil {
			return err
		}
		for i, v := range values {
			if b, ok := v.([]byte); ok {
				values[i] = slices.Clone(b)
			}
		}
		return nil
	})
}

// noteRow tells the observer how the driver's move to the next row has ended.
func (r *rows) noteRow(err error) error {
	if err == nil && !r.hasRow {
		r.hasRow = true
		r.conn.gate.observer.OnFirstRow(r.query)
	}
	return r.conn.report(err)
}

func (r *rows) Close() error {
	return ignoreSealed(r.conn.gate.use(func(driver.Conn) error { return r.close() }))
}

func (r *rows) close() error {
	g := r.conn.gate
	g.rows = slices.DeleteFunc(g.rows, func(other *rows) bool { return other == r })
	defer r.stop()
	return r.conn.report(r.inner.Close())
}

// optional calls f if the driver's rows implement T.
func optional[T any](r *rows, f func(T)) error {
	return r.use(func() error {
		if inner, ok := r.inner.(T); ok {
			f(inner)
		}
		return nil
	})
}

// HasNextResultSet is true after Seal, so that NextResultSet reports why the rows have ended.
func (r *rows) HasNextResultSet() (has bool) {
	err := optional(r, func(i driver.RowsNextResultSet) { has = i.HasNextResultSet() })
	return has || err != nil
}

func (r *rows) NextResultSet() error {
	result := io.EOF
	err := optional(r, func(i driver.RowsNextResultSet) {
		if result = r.conn.report(i.NextResultSet()); result == nil {
			r.columns = i.Columns()
		}
	})
	if err != nil {
		return err
	}
	return result
}

func (r *rows) ColumnTypeScanType(n int) reflect.Type {
	t := reflect.TypeFor[any]()
	_ = optional(r, func(i driver.RowsColumnTypeScanType) { t = i.ColumnTypeScanType(n) })
	return t
}

func (r *rows) ColumnTypeDatabaseTypeName(n int) (name string) {
	_ = optional(r, func(i driver.RowsColumnTypeDatabaseTypeName) {
		name = i.ColumnTypeDatabaseTypeName(n)
	})
	return name
}

func (r *rows) ColumnTypeLength(n int) (length int64, ok bool) {
	_ = optional(r, func(i driver.RowsColumnTypeLength) { length, ok = i.ColumnTypeLength(n) })
	return length, ok
}

func (r *rows) ColumnTypeNullable(n int) (nullable, ok bool) {
	_ = optional(r, func(i driver.RowsColumnTypeNullable) { nullable, ok = i.ColumnTypeNullable(n) })
	return nullable, ok
}

func (r *rows) ColumnTypePrecisionScale(n int) (precision, scale int64, ok bool) {
	_ = optional(r, func(i driver.RowsColumnTypePrecisionScale) {
		precision, scale, ok = i.ColumnTypePrecisionScale(n)
	})
	return precision, scale, ok
}
