package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
)

// PostgresDB is a database of a PostgreSQL server that a service reaches through database/sql.
type PostgresDB struct {
	postgres
	db  *sql.DB
	own spare

	// listen makes a session of lib/pq call heard for each warning. It is nil with pgx.
	listen func(c driver.Conn, heard func())

	memoryMu sync.Mutex
	memories map[driver.Conn]map[string]any // of sessions of lib/pq
}

// PostgreSQLDB gives a database its number for Config.Databases, as PostgreSQL does. The driver of
// the pool is github.com/jackc/pgx/v5/stdlib. A service with github.com/lib/pq calls LibPQ. A
// Client keeps one session of the pool, to finish what others have left.
func PostgreSQLDB(number int, db *sql.DB) *PostgresDB {
	p := &PostgresDB{
		postgres: postgres{n: number, moment: pgMoment}, db: db, own: newSpare(db),
		memories: map[driver.Conn]map[string]any{},
	}
	p.sessions = p
	return p
}

// LibPQ is PostgreSQLDB for a pool with the driver github.com/lib/pq. Its last argument is
// pq.SetNoticeHandler, because only a warning tells that a standby lacks what was committed:
//
//	orders := txn.LibPQ(2, db, pq.SetNoticeHandler)
//
// LibPQ replaces any notice handler that the sessions already have.
func LibPQ[E error](
	number int, db *sql.DB, setNoticeHandler func(driver.Conn, func(E)),
) *PostgresDB {
	p := PostgreSQLDB(number, db)
	if setNoticeHandler == nil {
		return p
	}
	p.listen = func(c driver.Conn, heard func()) { setNoticeHandler(c, func(E) { heard() }) }
	return p
}

// In returns the part of a transaction in this database, to run statements. It suits sqlc, gorm,
// ent and bun.
func (p *PostgresDB) In(t *Tx) *PostgresTx { return t.in(p).(*PostgresTx) }

func (p *PostgresDB) check(ctx context.Context, log *slog.Logger, as task) (string, error) {
	if err := p.own.check(); err != nil {
		return "", err
	}
	return p.postgres.check(ctx, log, as)
}

func (p *PostgresDB) close() { p.own.close() }

func (p *PostgresDB) spare(ctx context.Context) (pgSession, error) {
	conn, _, err := p.own.take(ctx)
	if err != nil {
		return nil, err
	}
	s, err := p.session(conn, func(isClosed bool) {
		if isClosed {
			go conn.Close()
			conn = nil
		}
		p.own.give(conn)
	})
	if err != nil {
		discard(conn)
		p.own.give(nil)
	}
	return s, err
}

// session returns the driver's own session behind conn. A tracing driver, such as otelsql, wraps
// that session, and returns it from a method Raw.
func (p *PostgresDB) session(conn *sql.Conn, done func(isClosed bool)) (s pgSession, err error) {
	err = conn.Raw(func(c any) error {
		for {
			outer, ok := c.(interface{ Raw() driver.Conn })
			if !ok {
				break
			}
			c = outer.Raw()
		}
		name := fmt.Sprintf("%T", c)
		inner, isPgx := c.(interface{ Conn() *pgx.Conn })
		switch {
		case isPgx:
			x := inner.Conn()
			s = pgxSession{x, func() { done(x.IsClosed()) }}
		case name != "*pq.conn":
			return fmt.Errorf("its driver has sessions of type %s: want those of pgx/v5/stdlib or lib/pq",
				name)
		case p.listen == nil:
			return fmt.Errorf("its driver is lib/pq: want txn.LibPQ(%d, db, pq.SetNoticeHandler)", p.n)
		default:
			s = &pqSession{pool: p, conn: conn, driver: c.(driver.Conn), done: done}
		}
		return nil
	})
	return s, err
}

func (p *PostgresDB) begin(ctx context.Context, name string) (branch, error) {
	return p.beginAt(ctx, name, sql.LevelDefault)
}

func (p *PostgresDB) beginAt(
	ctx context.Context, name string, level sql.IsolationLevel,
) (branch, error) {
	conn, err := p.db.Conn(ctx)
	if err != nil {
		return nil, noSession(err)
	}
	s, err := p.session(conn, func(isClosed bool) {
		if isClosed {
			go conn.Close() // Close waits until the caller has closed its rows
		} else {
			conn.Close()
		}
	})
	if err != nil {
		conn.Close()
		return nil, err
	}
	b, err := p.branch(ctx, s, name, level)
	if err != nil {
		return nil, err
	}
	t := &PostgresTx{pgBranch: b, openRows: newOpenRows(), conn: conn}
	t.ending = t.closeRows
	return t, nil
}

// PostgresTx is the part of a transaction in a PostgreSQL, for statements through database/sql.
type PostgresTx struct {
	pgBranch
	openRows
	conn *sql.Conn
}

// Commit always returns an error: call Tx.Commit. Commit and Rollback exist so that gorm takes this
// value for a transaction, in which gorm's Transaction makes a savepoint.
func (t *PostgresTx) Commit() error { return errCommitAll }

// Rollback always returns an error: call Tx.Rollback.
func (t *PostgresTx) Rollback() error { return errCommitAll }

// start begins the transaction with its first statement.
func (t *PostgresTx) start(ctx context.Context, query string) error {
	if t.s == nil {
		return sql.ErrTxDone
	}
	t.note(query)
	err := t.begin(ctx)
	t.noteError(err)
	return err
}

// ExecContext is like sql.Conn.ExecContext.
func (t *PostgresTx) ExecContext(
	ctx context.Context, query string, args ...any,
) (sql.Result, error) {
	if err := t.start(ctx, query); err != nil {
		return nil, err
	}
	result, err := t.conn.ExecContext(ctx, query, args...)
	if t.noteError(err); err == nil && !t.changed {
		n, _ := result.RowsAffected() // after an error n is 0, and wrote asks the database
		t.changed = n > 0 && changes(query)
	}
	return result, err
}

// changes tells whether RowsAffected counts changed rows for this statement.
func changes(query string) bool {
	word, _, _ := strings.Cut(strings.TrimSpace(query), " ")
	return strings.EqualFold(word, "insert") || strings.EqualFold(word, "update") ||
		strings.EqualFold(word, "delete")
}

// QueryContext is like sql.Conn.QueryContext. The end of the transaction closes the rows, as with a
// sql.Tx.
func (t *PostgresTx) QueryContext(
	ctx context.Context, query string, args ...any,
) (*sql.Rows, error) {
	if err := t.start(ctx, query); err != nil {
		return nil, err
	}
	rows, err := t.query(ctx, t.conn, query, args)
	t.noteError(err)
	return rows, err
}

// QueryRowContext is like sql.Conn.QueryRowContext.
func (t *PostgresTx) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	if err := t.start(ctx, query); err != nil { // only a failed query yields a Row with an error
		var stop context.CancelFunc
		ctx, stop = context.WithCancel(ctx)
		stop()
	}
	row := t.queryRow(ctx, t.conn, query, args)
	t.noteError(row.Err())
	return row
}

// PrepareContext is like sql.Tx.PrepareContext: the end of the transaction closes the statement.
func (t *PostgresTx) PrepareContext(ctx context.Context, query string) (*sql.Stmt, error) {
	if err := t.start(ctx, query); err != nil {
		return nil, err
	}
	stmt, err := t.prepareIn(ctx, t.conn, query)
	t.noteError(err)
	return stmt, err
}

// Conn returns the session of the transaction, for packages that want one, such as sqlx. Do not
// begin, commit or close anything on it.
func (t *PostgresTx) Conn(ctx context.Context) (*sql.Conn, error) {
	t.unseen()
	return t.conn, t.start(ctx, "")
}
