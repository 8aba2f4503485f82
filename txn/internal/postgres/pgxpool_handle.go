package postgres

import (
	"context"
	"errors"

	"paxoscommit/txn/internal/private"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// pgxHandle is the pgx.Tx of a branch, or a nested transaction in it. It passes every call through
// the branch's gate (pgxGate), and so do the rows, batch results and large objects that it returns.
// So no call runs after the branch is sealed (T11). pgx's own transaction has no lock that would
// guarantee this.
type pgxHandle struct {
	t      *PgxBranch
	nested pgx.Tx // nil for the branch itself
}

// inner returns pgx's own transaction. Call it inside the gate.
func (h pgxHandle) inner(ctx context.Context) pgx.Tx {
	switch {
	case h.t.hasLeftTransaction():
		return closedTx(rm.ErrEndedByStatement)
	case h.nested != nil:
		return h.nested
	}
	return h.t.tx(ctx)
}

// guarded is PgxBranch.guard for a function with a result.
func guarded[T any](t *PgxBranch, f func() (T, error)) (result T, err error) {
	err = t.guard(func() (err error) {
		result, err = f()
		return err
	})
	return result, err
}

// Commit releases a savepoint. For the branch itself it returns an error: call Tx.Commit.
func (h pgxHandle) Commit(ctx context.Context) error { return h.endNested(ctx, pgx.Tx.Commit) }

// Rollback rolls back to a savepoint. For the branch itself it returns an error: call Tx.Rollback.
func (h pgxHandle) Rollback(ctx context.Context) error {
	if h.nested == nil {
		return rm.BranchRollback(h.t.rollbacks.Note())
	}
	return h.endNested(ctx, pgx.Tx.Rollback)
}

func (h pgxHandle) endNested(ctx context.Context, end func(pgx.Tx, context.Context) error) error {
	if h.nested == nil {
		return rm.ErrBranchEnd
	}
	return h.t.guard(func() error { return end(h.inner(ctx), ctx) })
}

func (h pgxHandle) Begin(ctx context.Context) (pgx.Tx, error) {
	nested, err := guarded(h.t, func() (pgx.Tx, error) { return h.inner(ctx).Begin(ctx) })
	if err != nil {
		return nil, err
	}
	return pgxHandle{h.t, nested}, nil
}

func (h pgxHandle) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	t := h.t
	return guarded(t, func() (tag pgconn.CommandTag, err error) {
		t.noteStatement(sql)
		if t.canBeginWithExec(sql, args) {
			tag, err = t.beginWithExec(ctx, sql, args)
		} else {
			tag, err = h.inner(ctx).Exec(ctx, sql, args...)
		}
		t.noteError(err)
		t.changed = t.changed || tag.Update() || tag.Insert() || tag.Delete()
		return tag, err
	})
}

func (h pgxHandle) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return guardRows(h.t, isWrite(sql), func() (pgx.Rows, error) {
		h.t.noteStatement(sql)
		if h.t.canBeginWithQuery(sql, args) {
			return h.t.beginWithQuery(ctx, sql, args)
		}
		return h.inner(ctx).Query(ctx, sql, args...)
	})
}

func (h pgxHandle) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return guardRow(h.t, isWrite(sql), func() pgx.Row {
		h.t.noteStatement(sql)
		if h.t.canBeginWithQuery(sql, args) {
			return h.t.beginWithQueryRow(ctx, sql, args)
		}
		return h.inner(ctx).QueryRow(ctx, sql, args...)
	})
}

func (h pgxHandle) Prepare(
	ctx context.Context, name, sql string,
) (*pgconn.StatementDescription, error) {
	return guarded(h.t, func() (*pgconn.StatementDescription, error) {
		h.t.noteStatement(sql)
		return h.inner(ctx).Prepare(ctx, name, sql)
	})
}

func (h pgxHandle) CopyFrom(
	ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource,
) (int64, error) {
	return guarded(h.t, func() (int64, error) {
		h.t.changed = true
		return h.inner(ctx).CopyFrom(ctx, table, columns, rows)
	})
}

func (h pgxHandle) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	results, err := guarded(h.t, func() (pgx.BatchResults, error) {
		for _, q := range b.QueuedQueries {
			h.t.noteStatement(q.SQL)
		}
		return h.inner(ctx).SendBatch(ctx, b), nil
	})
	if err != nil {
		return pgx.FailedBatchResults(b, err)
	}
	return &pgxBatch{BatchResults: results, t: h.t}
}

// LargeObjects returns a pgx.LargeObjects that uses h. pgx has no constructor for that type, so
// this sets its unexported field. If a later pgx has no such field, all calls fail with
// pgx.ErrTxClosed.
func (h pgxHandle) LargeObjects() pgx.LargeObjects {
	objects := closedTx(pgx.ErrTxClosed).LargeObjects()
	private.SetTx(&objects, h)
	return objects
}

// Conn returns the branch's connection, or nil once the branch is sealed. As in pgx, nothing guards
// a *pgx.Conn that the caller keeps.
func (h pgxHandle) Conn() *pgx.Conn {
	h.t.exposed.Store(true)
	conn, err := guarded(h.t, func() (*pgx.Conn, error) {
		return h.t.tx(context.Background()).Conn(), nil
	})
	if errors.Is(err, ErrConnBusy) { // called from a callback of the call that holds the gate
		return h.t.conn
	}
	return conn
}

// guardRows never returns nil rows, because callers of pgx may ignore the error. If isWrite is
// true, the statement is a write, and a returned row marks the branch as having written.
func guardRows(t *PgxBranch, isWrite bool, query func() (pgx.Rows, error)) (pgx.Rows, error) {
	rows, err := guarded(t, query)
	if rows == nil {
		return pgx.FailedBatchResults(&pgx.Batch{}, err).Query()
	}
	return &pgxRows{Rows: rows, t: t, isWrite: isWrite, err: err, closed: err != nil}, err
}

func guardRow(t *PgxBranch, isWrite bool, query func() pgx.Row) pgx.Row {
	row, err := guarded(t, func() (pgx.Row, error) { return query(), nil })
	if err != nil {
		return pgx.FailedBatchResults(&pgx.Batch{}, err).QueryRow()
	}
	return pgxRow{row, t, isWrite}
}

// pgxRows guards the methods that may use the connection. Err and a second Close do not, so they
// work after the branch is sealed.
type pgxRows struct {
	pgx.Rows
	t       *PgxBranch
	isWrite bool
	err     error
	closed  bool
}

// guard runs f inside the gate, and keeps the first error of the gate or the rows.
func (r *pgxRows) guard(f func()) (ran bool) {
	err := r.t.guard(func() error {
		ran = true
		f()
		return r.Rows.Err()
	})
	if r.err == nil {
		r.err = err
	}
	return ran
}

func (r *pgxRows) Err() error { return r.err }

func (r *pgxRows) Conn() *pgx.Conn { return r.t.Tx().Conn() }

func (r *pgxRows) Close() {
	if !r.closed {
		r.closed = r.guard(r.Rows.Close)
	}
}

func (r *pgxRows) Next() (has bool) {
	next := func() {
		has = r.Rows.Next()
		r.t.changed = r.t.changed || has && r.isWrite
	}
	if !r.closed && r.guard(next) {
		r.closed = !has
	}
	return has
}

func (r *pgxRows) Scan(dest ...any) (err error) {
	if !r.guard(func() { err = r.Rows.Scan(dest...) }) {
		return r.err
	}
	return err
}

func (r *pgxRows) Values() (values []any, err error) {
	if !r.guard(func() { values, err = r.Rows.Values() }) {
		return nil, r.err
	}
	return values, err
}

type pgxRow struct {
	row     pgx.Row
	t       *PgxBranch
	isWrite bool
}

func (r pgxRow) Scan(dest ...any) error {
	return r.t.guard(func() error {
		err := r.row.Scan(dest...)
		r.t.changed = r.t.changed || err == nil && r.isWrite
		return err
	})
}

type pgxBatch struct {
	pgx.BatchResults
	t      *PgxBranch
	closed bool
	err    error // of Close
}

func (b *pgxBatch) Exec() (pgconn.CommandTag, error) {
	return guarded(b.t, func() (pgconn.CommandTag, error) {
		tag, err := b.BatchResults.Exec()
		b.t.changed = b.t.changed || isWrite(tag.String()) && tag.RowsAffected() > 0
		return tag, err
	})
}

func (b *pgxBatch) Query() (pgx.Rows, error) { return guardRows(b.t, false, b.BatchResults.Query) }

func (b *pgxBatch) QueryRow() pgx.Row { return guardRow(b.t, false, b.BatchResults.QueryRow) }

func (b *pgxBatch) Close() error {
	if !b.closed {
		b.err = b.t.guard(func() error {
			b.closed = true
			return b.BatchResults.Close()
		})
	}
	return b.err
}
