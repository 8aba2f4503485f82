package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"

	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/sqlconn"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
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
			if require.ErrorIs(t, err, c.err); err != nil {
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
