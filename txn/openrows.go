package txn

import (
	"context"
	"database/sql"
)

// openRows closes the rows that a service has left open in a session of database/sql, as the end of
// a sql.Tx does. Until they are closed the session can do nothing else. openRows knows only the
// rows of the latest query, and none of a prepared statement.
type openRows struct {
	rows       func()      // closes the rows of the latest query
	statements []*sql.Stmt // that were prepared in the transaction
	reading    context.Context
	cut        context.CancelFunc // ends reading, and with it a session that still has rows to send
}

func newOpenRows() (r openRows) {
	r.reading, r.cut = context.WithCancel(context.Background())
	return r
}

// read returns the context for a query. It ends with ctx, or when closeRows cannot wait for the
// rows any longer.
func (r *openRows) read(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(r.reading, cancel)
	return ctx
}

func (r *openRows) query(
	ctx context.Context, conn *sql.Conn, query string, args []any,
) (*sql.Rows, error) {
	rows, err := conn.QueryContext(r.read(ctx), query, args...)
	if err == nil {
		r.rows = func() { rows.Close() }
	}
	return rows, err
}

func (r *openRows) queryRow(
	ctx context.Context, conn *sql.Conn, query string, args []any,
) *sql.Row {
	row := conn.QueryRowContext(r.read(ctx), query, args...)
	r.rows = func() { _ = row.Scan() } // Scan fails, but closes the rows
	return row
}

func (r *openRows) prepareIn(ctx context.Context, conn *sql.Conn, query string) (*sql.Stmt, error) {
	stmt, err := conn.PrepareContext(ctx, query)
	if err == nil {
		r.statements = append(r.statements, stmt)
	}
	return stmt, err
}

// closeRows closes the rows at the end of the transaction. If ctx ends first, it cancels the query.
func (r *openRows) closeRows(ctx context.Context) {
	stop := context.AfterFunc(ctx, r.cut)
	if r.rows != nil {
		r.rows()
	}
	for _, stmt := range r.statements {
		stmt.Close()
	}
	r.statements = nil
	stop()
	r.cut()
}
