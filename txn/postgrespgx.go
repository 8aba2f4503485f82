package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Postgres is a database of a PostgreSQL server with max_prepared_transactions above 0.
type Postgres struct {
	postgres
	pool *pgxpool.Pool

	ownMu sync.Mutex
	own   *pgxpool.Pool // see healers
}

// PostgreSQL gives a database its number for Config.Databases. The service still owns the pool. A
// service with a *sql.DB calls PostgreSQLDB. All services of a cluster must use the same database
// user, because PostgreSQL does not let one ordinary user finish what another has prepared.
func PostgreSQL(number int, pool *pgxpool.Pool) *Postgres {
	p := &Postgres{postgres: postgres{n: number, moment: pgMoment}, pool: pool}
	p.sessions = p
	return p
}

// In returns the part of a transaction in this database, to run statements. It suits sqlc. Commit
// and Rollback are methods of the Tx.
func (p *Postgres) In(t *Tx) pgx.Tx { return t.in(p).(*postgresTx) }

// healers is a small pool of spare sessions.
func (p *Postgres) healers() *pgxpool.Pool {
	p.ownMu.Lock()
	defer p.ownMu.Unlock()
	if p.own == nil {
		config := p.pool.Config() // a copy
		config.MaxConns, config.MinConns, config.MinIdleConns = 2, 0, 0
		var err error
		if p.own, err = pgxpool.NewWithConfig(context.Background(), config); err != nil {
			panic(err) // the pool of the service has the same configuration
		}
	}
	return p.own
}

func (p *Postgres) spare(ctx context.Context) (pgSession, error) {
	conn, err := p.healers().Acquire(ctx)
	if err != nil {
		return nil, err
	}
	return pgxSession{conn.Conn(), conn.Release}, nil
}

func (p *Postgres) close() {
	p.ownMu.Lock()
	own := p.own
	p.own = nil
	p.ownMu.Unlock()
	if own != nil {
		own.Close()
	}
}

func (p *Postgres) begin(ctx context.Context, name string) (branch, error) {
	return p.beginAt(ctx, name, sql.LevelDefault)
}

func (p *Postgres) beginAt(
	ctx context.Context, name string, level sql.IsolationLevel,
) (branch, error) {
	conn, err := p.pool.Acquire(ctx)
	if err != nil {
		return nil, noSession(err)
	}
	b, err := p.branch(ctx, pgxSession{conn.Conn(), conn.Release}, name, level)
	if err != nil {
		return nil, err
	}
	return &postgresTx{pgBranch: b, conn: conn.Conn()}, nil
}

// postgresTx is a branch for statements through pgx. If the first statement is an Exec, BEGIN is
// sent together with it, which saves a round trip.
type postgresTx struct {
	pgBranch
	conn *pgx.Conn
	in   pgx.Tx // nil before the first statement
}

// tx returns the transaction, and begins it if need be. If the transaction cannot begin, or is
// over, tx returns a closed one.
func (t *postgresTx) tx(ctx context.Context) pgx.Tx {
	if t.s == nil {
		return closedTx(pgx.ErrTxClosed)
	}
	if t.in == nil {
		var err error
		if t.in, err = t.conn.BeginTx(ctx, t.options()); err != nil {
			t.in = closedTx(err)
			t.noteError(err)
		}
		t.begun = true
	}
	return t.in
}

func (t *postgresTx) options() pgx.TxOptions { return pgx.TxOptions{BeginQuery: pgBegin(t.level)} }

func closedTx(why error) pgx.Tx {
	batch := &pgx.Batch{}
	batch.BeginTx(pgx.TxOptions{})
	return pgx.FailedBatchResults(batch, why).Tx()
}

// Commit always returns an error: call Tx.Commit.
func (t *postgresTx) Commit(context.Context) error { return errCommitAll }

// Rollback always returns an error: call Tx.Rollback.
func (t *postgresTx) Rollback(context.Context) error { return errCommitAll }

// The other methods implement pgx.Tx.

func (t *postgresTx) Begin(ctx context.Context) (pgx.Tx, error) {
	t.unseen()
	return t.tx(ctx).Begin(ctx)
}

func (t *postgresTx) CopyFrom(
	ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource,
) (int64, error) {
	t.changed = true
	n, err := t.tx(ctx).CopyFrom(ctx, table, columns, rows)
	return n, t.noteAnswer(err)
}

func (t *postgresTx) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	for _, q := range b.QueuedQueries {
		t.note(q.SQL)
	}
	return pgxBatch{t.tx(ctx).SendBatch(ctx, b), t}
}

func (t *postgresTx) LargeObjects() pgx.LargeObjects {
	return t.tx(context.Background()).LargeObjects()
}

func (t *postgresTx) Conn() *pgx.Conn {
	t.unseen()
	return t.tx(context.Background()).Conn()
}

func (t *postgresTx) Prepare(
	ctx context.Context, name, sql string,
) (*pgconn.StatementDescription, error) {
	return t.tx(ctx).Prepare(ctx, name, sql)
}

func (t *postgresTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	t.note(sql)
	rows, err := t.tx(ctx).Query(ctx, sql, args...)
	return pgxRows{rows, t}, t.noteAnswer(err)
}

// noteAnswer notes err if it comes from PostgreSQL. Other errors, such as pgx.ErrNoRows, leave the
// transaction open. If the transaction is closed because it could not begin, noteAnswer adds the
// reason to the error.
func (t *postgresTx) noteAnswer(err error) error {
	switch {
	case stateOf(err) != "":
		t.noteError(err)
	case errors.Is(err, pgx.ErrTxClosed) && t.failed != nil:
		return fmt.Errorf("%w: %w", err, t.failed)
	}
	return err
}

// pgxRows, pgxRow and pgxBatch note each error that they return, because the caller may hide it.
type pgxRows struct {
	pgx.Rows
	t *postgresTx
}

func (r pgxRows) Err() error { return r.t.noteAnswer(r.Rows.Err()) }

type pgxRow struct {
	pgx.Row
	t *postgresTx
}

func (r pgxRow) Scan(dest ...any) error { return r.t.noteAnswer(r.Row.Scan(dest...)) }

type pgxBatch struct {
	pgx.BatchResults
	t *postgresTx
}

func (b pgxBatch) Exec() (pgconn.CommandTag, error) {
	tag, err := b.BatchResults.Exec()
	return tag, b.t.noteAnswer(err)
}

func (b pgxBatch) Query() (pgx.Rows, error) {
	rows, err := b.BatchResults.Query()
	return pgxRows{rows, b.t}, b.t.noteAnswer(err)
}

func (b pgxBatch) QueryRow() pgx.Row { return pgxRow{b.BatchResults.QueryRow(), b.t} }

func (b pgxBatch) Close() error { return b.t.noteAnswer(b.BatchResults.Close()) }

func (t *postgresTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	t.note(sql)
	return pgxRow{t.tx(ctx).QueryRow(ctx, sql, args...), t}
}

func (t *postgresTx) Exec(
	ctx context.Context, sql string, args ...any,
) (tag pgconn.CommandTag, err error) {
	if t.noteRole(sql); t.in == nil && t.s != nil && canBatch(args) {
		tag, err = t.beginWith(ctx, sql, args)
	} else {
		tag, err = t.tx(ctx).Exec(ctx, sql, args...)
		err = t.noteAnswer(err)
	}
	t.noteError(err)
	t.changed = t.changed || tag.Update() || tag.Insert() || tag.Delete()
	return tag, err
}

// canBatch tells whether a batch would run a statement as Exec does. A text without arguments may
// hold several statements, which a batch refuses. A batch also ignores options among the arguments.
func canBatch(args []any) bool {
	if len(args) == 0 {
		return false
	}
	switch args[0].(type) {
	case pgx.QueryExecMode, pgx.QueryResultFormats, pgx.QueryResultFormatsByOID:
		return false
	}
	return true
}

func (t *postgresTx) beginWith(
	ctx context.Context, sql string, args []any,
) (tag pgconn.CommandTag, err error) {
	batch := &pgx.Batch{}
	batch.BeginTx(t.options())
	batch.Queue(sql, args...)
	results := t.conn.SendBatch(ctx, batch)
	t.in, t.begun = results.Tx(), true
	if _, err = results.Exec(); err == nil {
		tag, err = results.Exec()
	}
	if late := results.Close(); err == nil {
		err = late
	}
	return tag, err
}
