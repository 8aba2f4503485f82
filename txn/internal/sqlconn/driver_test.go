package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var errStatement = errors.New("injected failure")

// observedDriver is a minimalDriver that records what its observer sees.
type observedDriver struct {
	minimalDriver
	failure error        // of each Exec
	value   driver.Value // of each row
	open    int          // statements and rows
	execs   []string
	errs    []error
}

func (d *observedDriver) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *observedDriver) OnConnClosed(driver.Conn) error               { return ErrConnClosed }

func (d *observedDriver) OnError(err error) { d.errs = append(d.errs, err) }

func (d *observedDriver) AfterExec(query string, _ driver.Result) {
	d.execs = append(d.execs, query)
}

func (d *observedDriver) Prepare(query string) (driver.Stmt, error) {
	d.open++
	return &observedStmt{minimalStmt{driver: &d.minimalDriver, query: query}, d}, nil
}

type observedStmt struct {
	minimalStmt
	d *observedDriver
}

func (s *observedStmt) Close() error { s.d.open--; return nil }

func (s *observedStmt) Exec(args []driver.Value) (driver.Result, error) {
	result, _ := s.minimalStmt.Exec(args) // cannot fail
	return result, s.d.failure
}

func (s *observedStmt) Query([]driver.Value) (driver.Rows, error) {
	s.d.open++
	return s, nil
}

func (s *observedStmt) Next(row []driver.Value) error {
	err := s.minimalStmt.Next(row)
	row[0] = s.d.value
	return err
}

// withGate calls test with an open gate. Afterwards Seal must leave nothing open in the driver.
func withGate(t *testing.T, test func(*testing.T, *Gate, *observedDriver)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &observedDriver{}
		pool := sql.OpenDB(d)
		defer pool.Close()
		pinned, err := pool.Conn(t.Context())
		require.NoError(t, err)
		g := NewGate(pinned, d, nil)
		defer func() {
			_ = g.Seal(t.Context()) // the test checks for a veto
			require.Zero(t, d.open)
		}()
		test(t, g, d)
	})
}

func TestObserverSeesEachResultAndOnlyRealErrors(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		_, err := g.DB().Exec("succeeds") // after driver.ErrSkip
		require.NoError(t, err)
		rows, err := g.DB().Query("ends with io.EOF")
		require.NoError(t, err)
		require.True(t, rows.Next())
		require.False(t, rows.Next())
		require.Zero(t, d.open, "rows close at their end")
		d.failure = errStatement
		_, err = g.DB().Exec("fails")
		require.ErrorIs(t, err, errStatement)
		require.Equal(t, []string{"succeeds"}, d.execs)
		require.Equal(t, []error{errStatement}, d.errs)
	})
}

func TestStatementOnBrokenConnectionIsNotRepeated(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		d.failure = driver.ErrBadConn
		_, err := g.DB().Exec("on DB")
		require.EqualError(t, err, driver.ErrBadConn.Error())
		_, err = g.Tx().Exec("on Tx")
		require.ErrorIs(t, err, driver.ErrBadConn)
		require.Equal(t, []string{"on DB", "on Tx"}, d.ran)
	})
}

func TestStatementIsNotClosedWhileRowsKeepConnectionBusy(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		statement, err := g.Tx().Prepare("idle")
		require.NoError(t, err)
		require.NoError(t, statement.Close())
		require.Zero(t, d.open)

		statement, err = g.Tx().Prepare("busy")
		require.NoError(t, err)
		_, err = g.Tx().Query("stays open")
		require.NoError(t, err)
		open := d.open
		require.NoError(t, statement.Close())
		require.Equal(t, open, d.open)
	})
}

func TestRawBytesDoNotShareTheBufferOfTheDriver(t *testing.T) {
	for _, value := range [][]byte{nil, {}, []byte("text")} {
		withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
			buffer := append(value[:0:0], value...)
			d.value = buffer
			rows, err := g.Tx().Query("bytes")
			require.NoError(t, err)
			defer rows.Close()
			var got sql.RawBytes
			require.True(t, rows.Next())
			require.NoError(t, rows.Scan(&got))
			clear(buffer)
			require.Equal(t, value, []byte(got))
		})
	}
}

func TestExecContextCreatesNoHandleButObeysThoseThatExist(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		_, err := g.ExecContext(t.Context(), "direct")
		require.NoError(t, err)
		require.False(t, g.hasTx.Load())
		nested, err := g.DB().Begin()
		require.NoError(t, err)
		_, err = g.ExecContext(t.Context(), "beside a savepoint")
		require.NoError(t, nested.Rollback())
		require.ErrorIs(t, err, ErrSavepoint)
	})
}

func TestReportReachesObserverOnlyBeforeSeal(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		require.NoError(t, g.Report(nil))
		require.Equal(t, errStatement, g.Report(errStatement))
		require.NoError(t, g.Seal(t.Context()))
		require.NoError(t, g.Report(nil))
		require.False(t, g.HasRefused())
		require.Equal(t, errStatement, g.Report(errStatement))
		require.True(t, g.HasRefused())
		require.Equal(t, []error{errStatement}, d.errs)
	})
}

func TestSealClosesWhatTheApplicationLeftOpen(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, d *observedDriver) {
		_, err := g.Tx().Query("rows of a statement")
		require.NoError(t, err)
		require.Equal(t, 2, d.open)
	})
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		db := g.DB()
		require.NoError(t, g.Seal(t.Context()))
		require.ErrorContains(t, db.Ping(), "database is closed")
	})
}

func TestSealVetoesIfExposedConnectionWasClosed(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		exposed, err := g.Expose(t.Context())
		require.NoError(t, err)
		require.NoError(t, exposed.Close())
		require.ErrorIs(t, g.Seal(t.Context()), ErrConnClosed)
	})
}

func TestWaitForRollbackOfCanceledSavepointIsLimited(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		ctx, cancel := context.WithCancel(t.Context())
		// Without database/sql nothing rolls it back, as if the caller held a sql.RawBytes.
		_, err := (&conn{connector{gate: g}}).BeginTx(ctx, driver.TxOptions{})
		require.NoError(t, err)
		cancel()
		begun := time.Now()
		require.ErrorIs(t, g.Seal(t.Context()), ErrSavepoint)
		require.Equal(t, 5*time.Second, time.Since(begun))
	})
}

func TestOnlyNestedTransactionMayEndWithoutVeto(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		nested, err := g.DB().Begin()
		require.NoError(t, err)
		require.NoError(t, nested.Rollback())
		require.NoError(t, g.Seal(t.Context()))
	})
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		require.ErrorIs(t, g.Tx().Commit(), ErrCommit)
		require.ErrorIs(t, g.Seal(t.Context()), ErrCommit)
	})
}

func TestDriverWithoutResultSetsHasNoNextOne(t *testing.T) {
	withGate(t, func(t *testing.T, g *Gate, _ *observedDriver) {
		rows, err := g.Tx().Query("one result set")
		require.NoError(t, err)
		require.False(t, rows.NextResultSet())
		require.NoError(t, rows.Err())
	})
}
