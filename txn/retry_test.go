package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// TestDo covers commit, rollback and retry.
func TestDo(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database)
	both := []Database{a.Database, b.Database}
	move := func(tx *Tx) error {
		return errors.Join(a.run(tx.branchIn(a.Database), add), b.run(tx.branchIn(b.Database), add))
	}
	holds := func(t *testing.T, want int) {
		t.Helper()
		a.holds(t, want)
		b.holds(t, want)
	}
	require.NoError(t, client.Do(limited(t), both, move))
	holds(t, 1)

	t.Run("an error", func(t *testing.T) {
		soldOut := errors.New("sold out")
		err := client.Do(limited(t), both, func(tx *Tx) error { return errors.Join(move(tx), soldOut) })
		require.ErrorIs(t, err, soldOut)
		holds(t, 1)
	})
	t.Run("a panic", func(t *testing.T) {
		require.PanicsWithValue(t, "at the disco", func() {
			_ = client.Do(limited(t), both, func(tx *Tx) error {
				require.NoError(t, move(tx))
				panic("at the disco")
			})
		})
		holds(t, 1)
	})
	t.Run("a refusal", func(t *testing.T) {
		for i, db := range []*subject{a, b} {
			runs := 0
			again := func(tx *Tx) error {
				runs++
				return errors.Join(move(tx), db.run(tx.branchIn(db.Database),
					"insert into things values (1, 1)"))
			}
			err := client.Do(limited(t), both, again)
			require.ErrorContains(t, err, []string{"database 1: ", "database 2: "}[i])
			err = client.Do(limited(t), both, func(tx *Tx) error {
				_ = again(tx)
				return nil // it hides the error, and Commit finds it
			})
			require.ErrorIs(t, err, ErrAborted)
			require.ErrorContains(t, err, []string{"database 1: ", "database 2: "}[i])
			require.ErrorContains(t, err, "uplicate", "the reason")
			require.Equal(t, 2, runs, "it would fail again")
		}
		holds(t, 1)
	})
	t.Run("a refusal after which the function rolls back itself", func(t *testing.T) {
		err := client.Do(limited(t), both, func(tx *Tx) error {
			defer tx.Rollback()
			return errors.Join(move(tx), b.run(tx.branchIn(b.Database), "insert into things values (1, 1)"))
		})
		require.ErrorContains(t, err, "database 2: ")
		holds(t, 1)
	})
	t.Run("another value with the same number", func(t *testing.T) {
		err := client.Do(limited(t), []Database{&quick{n: 1}, b.Database}, move)
		require.ErrorContains(t, err, "want the same value")
	})
}

// TestDoRetriesSerializationFailures: the transactions read a row and then write it. At these
// levels one of two concurrent ones must fail, or an increment is lost.
func TestDoRetriesSerializationFailures(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database)
	for name, c := range map[string]struct {
		db    *subject
		level sql.IsolationLevel
	}{
		"PostgreSQL": {a, sql.LevelRepeatableRead},
		"MariaDB":    {b, sql.LevelSerializable},
	} {
		t.Run(name, func(t *testing.T) {
			const clients, each = 4, 5
			done := make(chan error, clients)
			runs := make(chan struct{}, clients*each*maxAttempts)
			// The first reader waits for the second, which forces a conflict. Otherwise the
			// transactions could run serially on one connection.
			var reads atomic.Int32
			overlapped, signalOverlap := context.WithCancel(t.Context())
			defer signalOverlap()
			awaitOverlap := func() {
				if reads.Add(1) == 2 {
					signalOverlap()
				}
				<-overlapped.Done()
			}
			for range clients {
				go func() {
					var err error
					for i := range each {
						err = errors.Join(err, client.Do(t.Context(),
							[]Database{Isolated(c.db.Database, c.level)}, func(tx *Tx) error {
								runs <- struct{}{}
								err := increment(t.Context(), c.db, tx, awaitOverlap)
								if err != nil && i%2 == 0 {
									return errors.New("not found") // which hides the reason
								}
								return err
							}))
					}
					done <- err
				}()
			}
			for range clients {
				require.NoError(t, wait(t, "increments", done))
			}
			c.db.holds(t, clients*each)
			require.Greater(t, len(runs), clients*each, "nothing was in conflict")
		})
	}
}

// increment reads, calls afterRead, and then writes.
func increment(ctx context.Context, s *subject, tx *Tx, afterRead func()) error {
	var n int
	const read = "select n from things where id = 1"
	var err error
	switch db := s.Database.(type) {
	case *Postgres:
		if err = db.In(tx).QueryRow(ctx, read).Scan(&n); err == nil {
			afterRead()
			_, err = db.In(tx).Exec(ctx, "update things set n = $1 where id = 1", n+1)
		}
	case *MariaSQL:
		if err = db.In(tx).QueryRowContext(ctx, read).Scan(&n); err == nil {
			afterRead()
			_, err = db.In(tx).ExecContext(ctx, "update things set n = ? where id = 1", n+1)
		}
	}
	return err
}

// TestFailedBeginIsReportedByEveryStatement: in PostgreSQL the first statement begins the branch.
// If that fails, it and all later statements return the cause.
func TestFailedBeginIsReportedByEveryStatement(t *testing.T) {
	t.Parallel()
	a := newSubject(t, testdb.PostgreSQL, "1")
	client := withoutServers(t).open(longTimeouts, a.Database)
	tx, err := client.Begin(limited(t), a.Database)
	require.NoError(t, err)
	defer tx.Rollback()
	in := a.Database.(*Postgres).In(tx)
	ended, end := context.WithCancel(t.Context())
	end()
	var n int
	require.ErrorIs(t, in.QueryRow(ended, "select 1").Scan(&n), context.Canceled)
	_, err = in.Exec(limited(t), add)
	require.ErrorIs(t, err, context.Canceled)
	_, err = in.Query(limited(t), "select 1")
	require.ErrorIs(t, err, context.Canceled)
}

// TestIsolated: each branch has the requested level, and the next transaction has the session's
// level again.
func TestIsolated(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	all := map[Database]string{
		b.Database: "select trx_isolation_level from information_schema.innodb_trx " +
			"where trx_mysql_thread_id = connection_id()",
	}
	for _, driver := range []string{"pgx", "postgres"} {
		all[reach(t, a.server, driver, nil)] = "select current_setting('transaction_isolation')"
	}
	for db, ask := range all {
		client := withoutServers(t).open(longTimeouts, db)
		level := func(db Database) (name string) {
			require.NoError(t, client.Do(limited(t), []Database{db}, func(tx *Tx) error {
				b := handleOf(tx.branchIn(unwrap(db))).(interface {
					ExecContext(context.Context, string, ...any) (sql.Result, error)
					QueryRowContext(context.Context, string, ...any) *sql.Row
				})
				_, err := b.ExecContext(limited(t), add)
				require.NoError(t, err)
				time.Sleep(200 * time.Millisecond) // MariaDB caches this view for 100 ms
				return b.QueryRowContext(limited(t), ask).Scan(&name)
			}))
			return name
		}
		usual := level(db)
		require.Contains(t, []string{"serializable", "SERIALIZABLE"},
			level(Isolated(db, sql.LevelSerializable)))
		require.Equal(t, usual, level(db))
		_, err := client.Begin(limited(t), Isolated(db, sql.LevelLinearizable))
		require.ErrorContains(t, err, `unsupported isolation level "Linearizable"`)
	}
}

// TestOnlyConflictsAreRetried: a transaction that may have committed never is, whatever the cause.
func TestOnlyConflictsAreRetried(t *testing.T) {
	t.Parallel()
	deadlock, full := &pgconn.PgError{Code: "40P01"}, &pgconn.PgError{Code: "53100"}
	require.True(t, isRetryable(fmt.Errorf("%w: %w", ErrAborted, deadlock)))
	require.True(t, isRetryable(&pq.Error{Code: "40001"}))
	require.True(t, isRetryable(&mysql.MySQLError{Number: 1213}))
	require.False(t, isRetryable(fmt.Errorf("%w: %w", ErrAborted, full)))
	require.False(t, isRetryable(&UnknownError{Err: deadlock}))
	require.False(t, isRetryable(&LostError{Err: deadlock}))
	require.False(t, isRetryable(ErrAborted))
}

// TestDoRetriesDeadlockInRows: MariaDB sends the error of a locking read with its rows, where only
// the function sees it.
func TestDoRetriesDeadlockInRows(t *testing.T) {
	t.Parallel()
	a := newSubject(t, testdb.MariaDB, "2")
	db, client := a.Database.(*MariaSQL), withoutServers(t).open(longTimeouts, a.Database)
	for i, instead := range []error{errors.New("not found"), nil, errors.New("with a session")} {
		other, err := a.direct.BeginTx(limited(t), nil)
		require.NoError(t, err)
		defer other.Rollback()      //nolint:errcheck // a test
		for _, q := range []string{ // it has done more, so it survives
			"set innodb_lock_wait_timeout = 50",
			"insert into things select seq + 10, 0 from seq_1_to_100",
			"update things set n = n + 1 where id = 2",
		} {
			_, err = other.Exec(q)
			require.NoError(t, err)
		}
		runs, done := 0, make(chan error, 1)
		require.NoError(t, client.Do(limited(t), []Database{db}, func(tx *Tx) error {
			read := func(where string) error {
				return db.In(tx).QueryRowContext(limited(t),
					"select n from things where "+where+" order by id limit 1 for update").Scan(new(int))
			}
			if i == 2 { // as sqlx does
				_, err := db.In(tx).Conn(limited(t))
				require.NoError(t, err)
			}
			if err := read("id = 1"); err != nil {
				return err
			}
			if runs++; runs == 1 {
				go func() {
					_, err := other.Exec("update things set n = n + 1 where id = 1")
					done <- errors.Join(err, other.Rollback())
				}()
			}
			if read("id >= 2") != nil {
				return instead
			}
			return nil
		}))
		require.NoError(t, wait(t, "the other transaction", done))
		require.Equal(t, 2, runs)
	}
}

// TestDoEndsItsTransaction, even if its function calls Commit or Rollback.
func TestDoEndsItsTransaction(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database)
	for want, end := range map[error]func(tx *Tx) error{
		errCommitInDo: func(tx *Tx) error { return tx.Commit(limited(t)) },
		ErrAborted: func(tx *Tx) error {
			tx.Rollback()
			return nil
		},
	} {
		require.ErrorIs(t, client.Do(limited(t), []Database{a.Database, b.Database}, func(tx *Tx) error {
			require.NoError(t, a.run(tx.branchIn(a.Database), add))
			require.NoError(t, b.run(tx.branchIn(b.Database), add))
			return end(tx)
		}), want)
		a.holds(t, 0)
		b.holds(t, 0)
	}
}

// TestPoolStatementJoinsTransaction runs in the transaction, and fails after its end.
func TestPoolStatementJoinsTransaction(t *testing.T) {
	t.Parallel()
	a := newSubject(t, testdb.MariaDB, "2")
	db, client := a.Database.(*MariaSQL), withoutServers(t).open(longTimeouts, a.Database)
	stmt, err := a.direct.Prepare(add)
	require.NoError(t, err)
	defer stmt.Close()
	tx, err := client.Begin(limited(t), db)
	require.NoError(t, err)
	first := db.In(tx).StmtContext(limited(t), stmt)
	require.Same(t, first, db.In(tx).StmtContext(limited(t), stmt), "it is prepared once")
	require.NoError(t, first.Close())
	_, err = db.In(tx).StmtContext(limited(t), stmt).Exec()
	require.NoError(t, err)
	tx.Rollback()
	_, err = db.In(tx).StmtContext(limited(t), stmt).Exec()
	require.ErrorIs(t, err, sql.ErrTxDone)
	a.holds(t, 0)
}

var (
	errPgDeadlock    = &pgconn.PgError{Code: "40P01"}
	errPgNowait      = &pgconn.PgError{Code: "55P03"}
	errPgLockTimeout = &pgconn.PgError{Code: "55P03", Routine: "ProcessInterrupts"}
	errPgDuplicate   = &pgconn.PgError{Code: "23505"}
)

// withLargestJitter leaves only the large numbers random, which are IDs.
func withLargestJitter(c *Config) {
	c.random = func(n time.Duration) time.Duration {
		if n > time.Hour {
			return rand.N(n)
		}
		return mostJitter(n)
	}
}

func TestDoBacksOffExponentiallyUntilMaxAttempts(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withRoundTrips(1), func(t *testing.T, l *scriptLab) {
		l.open(withLargestJitter, func(c *Config) { c.MaxAttempts = 12 })
		var pauses []float64
		last := time.Now()
		err := l.client.Do(limited(t), l.all, func(*Tx) error {
			pause := time.Since(last) - 2*scriptTrip // the rollback and the next begin
			pauses, last = append(pauses, pause.Seconds()*1000), time.Now()
			return errPgDeadlock
		})
		require.ErrorIs(t, err, errPgDeadlock)
		require.ErrorContains(t, err, "gave up after attempt 12")
		require.Len(t, pauses, 12)
		require.InDeltaSlice(t, []float64{7.5, 15, 30, 60, 120, 240, 480, 960, 1920, 1920, 1920},
			pauses[1:], 0.001)
	})
}

func TestDoRaisesLockTimeoutOnlyAfterItExpires(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		failures []error
		want     string // the limit in each attempt
	}{
		{[]error{errPgDeadlock, errPgNowait}, "[[6.25s] [6.25s] [6.25s]]"},
		{[]error{rm.ErrLockTimeout, errPgLockTimeout}, "[[6.25s] [12.5s] [25s]]"},
		{[]error{rm.ErrMaybeLockTimeout, errPgDeadlock}, "[[6.25s] [] []]"},
	} {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			l.open(withLargestJitter)
			var limits [][]time.Duration
			require.NoError(t, l.client.Do(limited(t), l.all, func(tx *Tx) error {
				if limits = append(limits, branchOf(tx, 2).lockLimits); len(limits) > len(c.failures) {
					return nil
				}
				return c.failures[len(limits)-1]
			}))
			require.Equal(t, c.want, fmt.Sprint(limits))
		})
	}
}

// One database detects its own deadlocks, and has no other BEGIN to share a round trip with.
func TestBranchKnowsWhetherItIsAlone(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open(func(c *Config) { c.LockTimeout = time.Second })
		b := branchOf(l.begin(), 1)
		require.Equal(t, []time.Duration{time.Second}, b.lockLimits)
		require.False(t, b.isAlone)
		b = branchOf(l.begin(1), 1)
		require.Empty(t, b.lockLimits)
		require.True(t, b.isAlone)
	})
}
