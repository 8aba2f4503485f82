package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/sqlconn"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// handleCase is one transaction on a, which must add this much or abort with this error.
type handleCase struct {
	name  string
	added int
	err   error
	run   func(t *testing.T, a *account, tx *Tx)
}

// runHandleCases also adds 1 to the other database in each transaction, and checks both.
func runHandleCases(t *testing.T, d *duo, cases []handleCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			a, b := d.a.sum(t), d.b.sum(t)
			err := d.Do(limited(t), d.both, func(tx *Tx) error {
				c.run(t, d.a, tx)
				return d.b.change(limited(t), tx, 1, 1)
			})
			require.ErrorIs(t, err, c.err)
			if err != nil {
				require.ErrorIs(t, err, ErrAborted)
				d.holds(t, a, b)
				return
			}
			d.holds(t, a+c.added, b+1)
		})
	}
}

func execOn(t *testing.T, h querier, query string) error {
	_, err := h.ExecContext(limited(t), query)
	return err
}

// beginAndAdd opens a transaction of DB, and adds 1 in it.
func beginAndAdd(t *testing.T, a *account, tx *Tx) *sql.Tx {
	nested, err := a.std().DB(tx).Begin()
	require.NoError(t, err)
	require.NoError(t, execOn(t, nested, add))
	return nested
}

const duplicate = "insert into things values (2, 0)"

// TestStandardHandlesCannotSplitTransaction has the rules of SQL and DB that plain handles lack.
func TestStandardHandlesCannotSplitTransaction(t *testing.T) {
	t.Parallel()
	cases := []handleCase{
		{"Commit", 0, sqlconn.ErrCommit, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, execOn(t, a.std().SQL(tx), add))
			require.ErrorIs(t, a.std().SQL(tx).Commit(), sqlconn.ErrCommit)
		}},
		{"Rollback", 0, sqlconn.ErrRollback, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, a.std().SQL(tx).Rollback())
		}},
		{"savepoint left open", 0, sqlconn.ErrSavepoint, func(t *testing.T, a *account, tx *Tx) {
			nested := beginAndAdd(t, a, tx)
			t.Cleanup(func() { require.ErrorIs(t, nested.Rollback(), sql.ErrTxDone) })
		}},
		{"savepoints", 2, nil, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, beginAndAdd(t, a, tx).Commit())
			nested := beginAndAdd(t, a, tx)
			require.Error(t, execOn(t, nested, duplicate))
			require.NoError(t, nested.Rollback())
			require.NoError(t, execOn(t, a.in(tx), add))
		}},
		{"other handles during a savepoint", 1, nil, func(t *testing.T, a *account, tx *Tx) {
			conn, err := a.std().DB(tx).Conn(limited(t))
			require.NoError(t, err)
			nested, err := conn.BeginTx(t.Context(), nil)
			require.NoError(t, err)
			require.NoError(t, execOn(t, nested, add))
			require.ErrorIs(t, execOn(t, a.std().SQL(tx), add), sqlconn.ErrSavepoint)
			require.ErrorIs(t, execOn(t, a.std().DB(tx), add), sqlconn.ErrSavepoint)
			_, err = conn.BeginTx(t.Context(), nil)
			require.ErrorIs(t, err, sqlconn.ErrSavepoint)
			_, err = a.in(tx).Conn(limited(t))
			require.ErrorIs(t, err, sqlconn.ErrSavepoint)
			require.NoError(t, errors.Join(nested.Commit(), conn.Close()))
		}},
		{"canceled savepoints", 10, nil, func(t *testing.T, a *account, tx *Tx) {
			for i := range 20 { // database/sql rolls each back in a goroutine
				if i%2 == 0 {
					require.NoError(t, execOn(t, a.std().SQL(tx), add))
				}
				ctx, cancel := context.WithCancel(t.Context())
				nested, err := a.std().DB(tx).BeginTx(ctx, nil)
				require.NoError(t, err)
				require.NoError(t, execOn(t, nested, add))
				cancel()
			}
		}},
		{"options", 0, nil, func(t *testing.T, a *account, tx *Tx) {
			_, err := a.std().DB(tx).BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true})
			require.ErrorContains(t, err, "txn.Isolated")
		}},
		{"hidden failure", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, execOn(t, a.std().DB(tx), add))
			require.Error(t, execOn(t, a.std().DB(tx), duplicate))
		}},
		{"hidden failure in rows", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, execOn(t, a.std().SQL(tx), add))
			rows, err := a.std().SQL(tx).Query(
				"select (select 1 from things b where b.id <= a.id) from things a")
			if err == nil {
				for rows.Next() {
				}
				err = rows.Err()
			}
			require.Error(t, err)
		}},
		{"pool settings", 2, nil, func(t *testing.T, a *account, tx *Tx) {
			a.std().DB(tx).SetMaxOpenConns(1)
			require.NoError(t, execOn(t, a.std().SQL(tx), add))
			require.NoError(t, execOn(t, a.std().DB(tx), add))
			require.NoError(t, a.std().DB(tx).Close())
		}},
		{"RawBytes held at the end", 1, nil, func(t *testing.T, a *account, tx *Tx) {
			require.NoError(t, execOn(t, a.std().SQL(tx), add))
			rows, err := a.std().SQL(tx).Query("select 'kept' from things")
			require.NoError(t, err)
			var raw sql.RawBytes
			require.True(t, rows.Next())
			require.NoError(t, rows.Scan(&raw))
			t.Cleanup(func() { require.Equal(t, "kept", string(raw)); rows.Close() })
			require.ErrorIs(t, execOn(t, a.std().DB(tx), add), sqlconn.ErrRowsOpen)
		}},
		{"statement of the pool", 1, nil, func(t *testing.T, a *account, tx *Tx) {
			stmt, err := a.pool.Prepare(add)
			require.NoError(t, err)
			defer stmt.Close()
			_, err = a.std().SQL(tx).Stmt(stmt).Exec()
			require.ErrorContains(t, err, "different database")
			_, err = a.in(tx).StmtContext(limited(t), stmt).Exec()
			require.NoError(t, err)
		}},
	}
	forRoles(t, firstIfShort(stdDrivers), func(t *testing.T, driver, role string) {
		if role != prepares {
			skipShort(t)
		}
		runHandleCases(t, newDuo(t, driver, role), cases)
	})
}

// TestConnOfInIsTheDriversOwn: Raw reaches the driver, for example for its COPY.
func TestConnOfInIsTheDriversOwn(t *testing.T) {
	t.Parallel()
	conn := func(t *testing.T, a *account, tx *Tx) *sql.Conn {
		conn, err := a.in(tx).Conn(limited(t))
		require.NoError(t, err)
		require.NoError(t, execOn(t, conn, add))
		return conn
	}
	forDrivers(t, stdDrivers, func(t *testing.T, driver string) {
		cases := []handleCase{
			{"Raw", 1, nil, func(t *testing.T, a *account, tx *Tx) {
				want := map[string]string{
					"pgx": "*stdlib.Conn", "postgres": "*pq.conn", "mysql": "*mysql.mysqlConn",
				}
				require.NoError(t, conn(t, a, tx).Raw(func(c any) error {
					require.Equal(t, want[driver], fmt.Sprintf("%T", c))
					return nil
				}))
			}},
			{"hidden failure", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
				require.Error(t, execOn(t, conn(t, a, tx), duplicate))
			}},
			{"rows left open", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
				rows, err := conn(t, a, tx).QueryContext(t.Context(), "select id from things")
				require.NoError(t, err)
				t.Cleanup(func() { rows.Close() })
			}},
		}
		switch driver {
		case "pgx":
			cases = append(cases, handleCase{"COPY", 8, nil, func(t *testing.T, a *account, tx *Tx) {
				require.NoError(t, conn(t, a, tx).Raw(func(c any) error {
					_, err := c.(*stdlib.Conn).Conn().CopyFrom(limited(t), pgx.Identifier{"things"},
						[]string{"id", "n"}, pgx.CopyFromRows([][]any{{3, 7}}))
					return err
				}))
			}})
		case "postgres":
			cases = append(cases, handleCase{"COPY", 7, nil, func(t *testing.T, a *account, tx *Tx) {
				stmt, err := a.std().SQL(tx).Prepare("copy things from stdin")
				require.NoError(t, err)
				_, err = stmt.Exec(3, 7)
				require.NoError(t, err)
				_, err = stmt.Exec()
				require.NoError(t, errors.Join(err, stmt.Close()))
			}})
		}
		runHandleCases(t, newDuo(t, driver, lastResource), cases)
	})
}

// TestClosingConnOfInIsReportedTruthfully: it returns the open branch to the pool, whose next user
// can commit it with lib/pq. Do must then neither report an abort nor retry.
func TestClosingConnOfInIsReportedTruthfully(t *testing.T) {
	t.Parallel()
	forDrivers(t, stdDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, lastResource), limited(t)
		for _, returned := range []error{nil, rm.ErrLockTimeout} {
			runs := 0
			err := d.Do(ctx, d.both, func(tx *Tx) error {
				if runs++; runs > 1 {
					return errGaveUp
				}
				conn, err := d.a.in(tx).Conn(ctx)
				require.NoError(t, err)
				require.NoError(t, errors.Join(execOn(t, conn, add), conn.Close()))
				return errors.Join(returned, d.b.change(ctx, tx, 1, 1))
			})
			require.Equal(t, driver == "postgres", errors.As(err, new(*UnknownError)), err)
			if returned == nil {
				require.ErrorIs(t, err, sqlconn.ErrConnClosed)
			} else if driver == "postgres" {
				require.Equal(t, 1, runs)
			}
			d.holds(t, 0, 0)
		}
		require.NoError(t, d.transfer(ctx, 1), "the pool does not keep the branch")
		d.holds(t, 1, -1)
	})
}

// TestMariaDBAbortsAfterAnyErrorOfIn, including one that never reaches the driver.
func TestMariaDBAbortsAfterAnyErrorOfIn(t *testing.T) {
	t.Parallel()
	runHandleCases(t, newDuo(t, "mysql", prepares), []handleCase{
		{"ended context", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
			require.Error(t, a.change(within(t, 0), tx, 1, 1))
		}},
		{"bad argument", 0, ErrAborted, func(t *testing.T, a *account, tx *Tx) {
			require.Error(t, a.in(tx).QueryRowContext(limited(t), "select ?", struct{}{}).Err())
		}},
	})
}

// racers returns, by name, functions that each add 1 through one kind of handle.
func racers(
	ctx context.Context, t require.TestingT, a *account, tx *Tx,
) map[string]func() func() error {
	if pg, ok := a.Database.(*Postgres); ok {
		exec := func(h pgx.Tx) func() error {
			return func() error { _, err := h.Exec(ctx, add); return err }
		}
		return map[string]func() func() error{
			"In": func() func() error {
				return func() error { return a.change(ctx, tx, 1, 1) }
			},
			"nested": func() func() error {
				nested, err := pg.In(tx).Begin(ctx)
				require.NoError(t, err)
				return exec(nested)
			},
		}
	}
	exec := func(h querier) func() error {
		return func() error { _, err := h.ExecContext(ctx, add); return err }
	}
	prepared := func(h querier) func() error {
		stmt, err := h.PrepareContext(ctx, add)
		require.NoError(t, err)
		return func() error { _, err := stmt.Exec(); return err }
	}
	return map[string]func() func() error{
		"In": func() func() error {
			return func() error { return a.change(ctx, tx, 1, 1) }
		},
		"SQL":      func() func() error { return exec(a.std().SQL(tx)) },
		"SQL stmt": func() func() error { return prepared(a.std().SQL(tx)) },
		"DB":       func() func() error { return exec(a.std().DB(tx)) },
		"DB stmt":  func() func() error { return prepared(a.std().DB(tx)) },
		"DB conn": func() func() error {
			conn, err := a.std().DB(tx).Conn(ctx)
			require.NoError(t, err)
			return exec(conn)
		},
	}
}

func isTxOver(err error) bool {
	return errors.Is(err, sql.ErrTxDone) || errors.Is(err, pgx.ErrTxClosed) ||
		err != nil && strings.HasSuffix(err.Error(), " is closed") // of a *sql.DB or *sql.Stmt
}

// TestStatementsRacingWithTheEnd: exactly the statements that returned nil are committed, or none,
// and all others report that the transaction has ended. The seed fixes the handles and the kind and
// time of the end, but not the scheduler.
func TestStatementsRacingWithTheEnd(t *testing.T) {
	t.Parallel()
	forRoles(t, allDrivers, func(t *testing.T, driver, role string) {
		if role != prepares {
			skipShort(t)
		}
		d, names := newDuo(t, driver, role), []string{"In", "nested"}
		if driver != "pgxpool" {
			names = []string{"In", "SQL", "SQL stmt", "DB", "DB stmt", "DB conn"}
		}
		d.b.admin(t, createDeferred)
		rapid.Check(t, func(rt *rapid.T) {
			handles := rapid.SliceOfN(rapid.SampledFrom(names), 1, 4).Draw(rt, "handles")
			end := rapid.SampledFrom([]string{"rollback", "commit", "refusal"}).Draw(rt, "end")
			after := rapid.Int64Range(0, 8).Draw(rt, "statements before the end")
			ctx, before := limited(t), d.a.sum(t)
			tx, err := d.Begin(ctx, d.both...)
			require.NoError(rt, err)
			defer tx.Rollback()
			require.NoError(rt, d.b.change(ctx, tx, 1, 1))
			if end == "refusal" {
				require.NoError(rt, refuse(t, d.b, tx))
			}
			var calls []func() error
			for _, name := range handles {
				calls = append(calls, racers(ctx, rt, d.a, tx)[name]())
			}
			var succeeded, stopped atomic.Int64
			var workers sync.WaitGroup
			errs := make([]error, len(calls))
			for i, call := range calls {
				workers.Go(func() {
					defer stopped.Add(1)
					for range 10_000 {
						switch errs[i] = call(); {
						case errs[i] == nil:
							succeeded.Add(1)
						case errors.Is(errs[i], postgres.ErrConnBusy):
							time.Sleep(10 * time.Millisecond)
						default:
							return
						}
					}
				})
			}
			for succeeded.Load() < after && stopped.Load() == 0 {
				time.Sleep(50 * time.Microsecond)
			}
			switch end {
			case "commit":
				require.NoError(rt, tx.Commit(ctx))
			case "refusal":
				require.ErrorIs(rt, tx.Commit(ctx), ErrAborted)
			}
			tx.Rollback()
			workers.Wait()
			if end == "commit" {
				before += int(succeeded.Load())
			}
			require.Equal(rt, before, d.a.sum(t))
			for _, err := range errs {
				require.True(rt, isTxOver(err), err)
			}
		})
	})
}

// TestNestedTransactionEndsWithItsParent: a deferred Rollback of a nested transaction, and other
// late calls, do not reach the transaction of the connection's next user.
func TestNestedTransactionEndsWithItsParent(t *testing.T) {
	t.Parallel()
	c, a, b := newAccounts(t, "pgxpool", lastResource)
	d := openDuo(c, a.connect(t, 2, a.url("pool_max_conns=1")), b)
	pg, ctx := d.a.Database.(*Postgres), limited(t)
	first, err := d.Begin(ctx, d.both...)
	require.NoError(t, err)
	stale, err := pg.In(first).Begin(ctx)
	require.NoError(t, err)
	objects := stale.LargeObjects()
	oid, err := objects.Create(ctx, 0)
	require.NoError(t, err)
	object, err := objects.Open(ctx, oid, pgx.LargeObjectModeWrite)
	require.NoError(t, err)
	rows, err := stale.Query(ctx, "select 1")
	require.NoError(t, err)
	rows.Close()
	first.Rollback()

	require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
		nested, err := pg.In(tx).Begin(ctx)
		require.NoError(t, err)
		_, err = nested.Exec(ctx, "update things set n = n - 100 where id = 1")
		require.NoError(t, err)
		require.ErrorIs(t, stale.Rollback(ctx), pgx.ErrTxClosed)
		require.ErrorIs(t, object.Close(), pgx.ErrTxClosed)
		require.Nil(t, stale.Conn())
		require.Nil(t, rows.Conn())
		return errors.Join(nested.Commit(ctx), d.b.change(ctx, tx, 1, 100))
	}))
	d.holds(t, -100, 100)
}

// TestPgxCallbacksDoNotDeadlock: a callback runs inside the gate, and may call the handle again.
func TestPgxCallbacksDoNotDeadlock(t *testing.T) {
	t.Parallel()
	d, ctx := newDuo(t, "pgxpool", prepares), limited(t)
	require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
		in, batch := d.a.Database.(*Postgres).In(tx), &pgx.Batch{}
		batch.Queue(add + " returning n").QueryRow(func(row pgx.Row) error {
			require.NotNil(t, in.Conn().TypeMap())
			_, err := in.Exec(ctx, add)
			require.ErrorContains(t, err, "conn busy")
			return row.Scan(new(int))
		})
		return in.SendBatch(ctx, batch).Close()
	}))
	d.holds(t, 1, 0)
}

// TestHandlesFailAfterTheEnd, also if they are first requested then, and after a call of ID.
func TestHandlesFailAfterTheEnd(t *testing.T) {
	t.Parallel()
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, withServers), limited(t)
		tx, err := d.Begin(ctx, d.both...)
		require.NoError(t, err)
		require.NotEmpty(t, tx.ID())
		tx.Rollback()
		require.True(t, isTxOver(d.a.change(ctx, tx, 1, 1)))
		if driver != "pgxpool" {
			require.ErrorIs(t, d.a.std().SQL(tx).Commit(), sql.ErrTxDone)
			require.True(t, isTxOver(d.a.std().DB(tx).Ping()))
			_, err = d.a.in(tx).Conn(ctx)
			require.ErrorIs(t, err, sql.ErrTxDone)
		}
		d.holds(t, 0, 0)
	})
}

// TestEndInterruptsRunningStatement: a statement without a deadline delays a rollback by
// Config.AnswerTime, and a commit until its context ends.
func TestEndInterruptsRunningStatement(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		t.Parallel()
		d := newDuo(t, driver, prepares, defaultAnswerTime)
		sleep, running := "select pg_sleep(55)", "pg_stat_activity where query"
		if driver == "mysql" {
			sleep, running = "select sleep(55)", "information_schema.processlist where info"
		}
		for name, end := range map[string]func(tx *Tx){
			"rollback": (*Tx).Rollback,
			"commit": func(tx *Tx) {
				require.ErrorIs(t, tx.Commit(within(t, 200*time.Millisecond)), ErrAborted)
			},
		} {
			tx, err := d.Begin(limited(t), d.both...)
			require.NoError(t, err)
			require.NoError(t, d.b.change(limited(t), tx, 1, 1))
			query, result := sleep+" as "+name+"s", make(chan error, 1)
			go func() { result <- d.a.exec(context.Background(), tx, query) }()
			require.Eventually(t, func() bool {
				return d.a.value(t, "select count(*) from "+running+" = '"+query+"'") == "1"
			}, waitTimeout, 10*time.Millisecond)
			end(tx)
			require.Error(t, wait(t, "the statement", result), name)
			d.holds(t, 0, 0)
		}
	})
}

// TestCloseReturnsNoOpenTransactionToPool: Close gives up while the last resource still waits for
// the other database to prepare. The pool's next user must not commit the abandoned branch.
func TestCloseReturnsNoOpenTransactionToPool(t *testing.T) {
	t.Parallel()
	drivers := []string{"postgres", "pgxpool", "pgx", "mysql"}
	forDrivers(t, drivers, func(t *testing.T, driver string) {
		prepared, resume := make(chan struct{}), make(chan struct{})
		d := newDuo(t, driver, lastResource, func(c *Config) {
			c.stage = func(name string) {
				if name == "prepared" {
					close(prepared)
					<-resume
				}
			}
		})
		result := make(chan error, 1)
		go func() { result <- d.transfer(context.Background(), 1) }()
		wait(t, "the PREPARE", prepared)
		require.Error(t, d.closeWithin(within(t, 0)))
		var unknown *UnknownError
		require.ErrorAs(t, wait(t, "Do", result), &unknown)
		if driver != "pgxpool" {
			for range 2 { // the pool's next users
				tx, err := d.a.pool.Begin()
				require.NoError(t, err)
				defer func() { require.NoError(t, tx.Commit()); d.holds(t, 0, 0) }()
			}
		}
		close(resume)
		require.NoError(t, d.Close(limited(t)))
		next := openDuo(d.cluster, d.a, d.b, func(c *Config) { c.Grace = 200 * time.Millisecond })
		require.Zero(t, settled(t, d.cluster, d.a.subject, d.b.subject))
		require.ErrorIs(t, next.Outcome(limited(t), unknown.ID), ErrAborted)
	})
}

// TestExecWhileRowsAreOpenFails at once, as with a plain *sql.Tx.
func TestExecWhileRowsAreOpenFails(t *testing.T) {
	t.Parallel()
	forDrivers(t, stdDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, prepares), context.Background()
		result := make(chan error, 1)
		go func() {
			result <- d.Do(ctx, d.both, func(tx *Tx) error {
				rows, err := d.a.in(tx).QueryContext(ctx, "select id from things for update")
				if err != nil {
					return nil //nolint:nilerr // so that the test fails
				}
				defer rows.Close()
				rows.Next()
				return d.a.exec(ctx, tx, add)
			})
		}()
		require.Error(t, wait(t, "Do", result))
		d.holds(t, 0, 0)
	})
}

// pgx forgets the columns of open rows if it rejects a cached statement. A plain *sql.Tx can then
// panic.
func TestRowsThatAStatementHasDisturbedReturnAnError(t *testing.T) {
	t.Parallel()
	d, ctx := newDuo(t, "pgx", prepares), limited(t)
	const query = "select id from things"
	for _, isOnRow := range []bool{false, true} {
		require.Error(t, d.Do(ctx, d.both, func(tx *Tx) error {
			require.NoError(t, d.b.change(ctx, tx, 1, 1))
			require.NoError(t, d.a.change(ctx, tx, 1, -1))
			rows, err := d.a.in(tx).QueryContext(ctx, query)
			require.NoError(t, err)
			defer rows.Close()
			require.True(t, !isOnRow || rows.Next())
			require.Error(t, d.a.in(tx).QueryRowContext(ctx, query).Err())
			require.NotPanics(t, func() { _, _ = rows.ColumnTypes() })
			require.True(t, isOnRow || rows.Next())
			require.ErrorIs(t, rows.Scan(new(int)), sqlconn.ErrRowsOpen)
			return nil
		}))
		d.holds(t, 0, 0)
	}
}

// TestStatementAfterOwnRollbackIsRejected: after a BEGIN the branch would commit without its
// earlier work, and any other statement would autocommit.
func TestStatementAfterOwnRollbackIsRejected(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, lastResource), limited(t)
		err := d.Do(ctx, d.both, func(tx *Tx) error {
			require.NoError(t, d.b.change(ctx, tx, 1, -1))
			require.NoError(t, d.a.change(ctx, tx, 1, 1))
			require.NoError(t, d.a.exec(ctx, tx, "rollback"))
			require.ErrorIs(t, d.a.change(ctx, tx, 2, 5), rm.ErrEndedByStatement)
			require.ErrorIs(t, d.a.exec(ctx, tx, "begin"), rm.ErrEndedByStatement)
			return nil
		})
		require.ErrorAs(t, err, new(*UnknownError))
		d.holds(t, 0, 0)
	})
}

func TestOwnCommitIsNoAbortAfterContextEnds(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d := newDuo(t, driver, lastResource)
		for i, result := range []error{nil, errGaveUp} {
			ctx, cancel := context.WithCancel(limited(t))
			err := d.Do(ctx, d.both, func(tx *Tx) error {
				defer cancel()
				require.NoError(t, d.a.change(ctx, tx, 1, 1))
				require.NoError(t, d.a.exec(ctx, tx, "commit"))
				return result
			})
			require.ErrorAs(t, err, new(*UnknownError))
			d.holds(t, i+1, 0)
		}
	})
}

type panickingValuer struct{}

func (panickingValuer) Value() (driver.Value, error) { panic(errGaveUp) }

// TestPanicInValuerRollsBack: database/sql leaves its *sql.Tx locked after that panic.
func TestPanicInValuerRollsBack(t *testing.T) {
	t.Parallel()
	skipShort(t)
	d, ctx := newDuo(t, "postgres", lastResource), limited(t)
	recovered := make(chan any, 1)
	go func() {
		defer func() { recovered <- recover() }()
		_ = d.Do(ctx, d.both, func(tx *Tx) error {
			if err := d.a.change(ctx, tx, 1, 1); err != nil {
				return err
			}
			return d.a.in(tx).QueryRowContext(ctx, "select $1::int", panickingValuer{}).Err()
		})
	}()
	require.Equal(t, errGaveUp, wait(t, "Do", recovered))
	require.NoError(t, d.transfer(ctx, 1))
	d.holds(t, 1, -1)
}
