package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// minimalDriver has only the methods that database/sql requires, as some wrapping drivers do. It is
// also the observer, and records the statements that it runs.
type minimalDriver struct {
	driver.Conn
	ran []string
}

func (d *minimalDriver) Connect(context.Context) (driver.Conn, error)  { return d, nil }
func (d *minimalDriver) Driver() driver.Driver                         { return nil }
func (d *minimalDriver) Close() error                                  { return nil }
func (d *minimalDriver) BeforeStatement(context.Context, string) error { return nil }
func (d *minimalDriver) BeforeExpose(context.Context) error            { return nil }
func (d *minimalDriver) OnConnClosed(driver.Conn) error                { return nil }
func (d *minimalDriver) OnFirstRow(string)                             {}
func (d *minimalDriver) AfterExec(string, driver.Result)               {}
func (d *minimalDriver) OnError(error)                                 {}
func (d *minimalDriver) OnSavepoint() func()                           { return func() {} }

func (d *minimalDriver) Prepare(query string) (driver.Stmt, error) {
	return &minimalStmt{driver: d, query: query}, nil
}

// minimalStmt is also its own result, one row with the number 7.
type minimalStmt struct {
	driver *minimalDriver
	query  string
	isRead bool
}

func (s *minimalStmt) Close() error      { return nil }
func (s *minimalStmt) NumInput() int     { return -1 }
func (s *minimalStmt) Columns() []string { return []string{"n"} }

func (s *minimalStmt) Exec([]driver.Value) (driver.Result, error) {
	s.driver.ran = append(s.driver.ran, s.query)
	return driver.ResultNoRows, nil
}

func (s *minimalStmt) Query([]driver.Value) (driver.Rows, error) { return s, nil }

func (s *minimalStmt) Next(row []driver.Value) error {
	if s.isRead {
		return io.EOF
	}
	row[0], s.isRead = int64(7), true
	return nil
}

// TestGateOverMinimalDriverLeavesNoGoroutine: synctest fails if one is left, here with
// rows that the application has not closed.
func TestGateOverMinimalDriverLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &minimalDriver{}
		pool := sql.OpenDB(d)
		defer pool.Close()
		pinned, err := pool.Conn(t.Context())
		require.NoError(t, err)
		g := NewGate(pinned, d, nil)
		_, err = g.ExecContext(t.Context(), "direct", 1)
		require.NoError(t, err)
		nested, err := g.DB().Begin()
		require.NoError(t, err)
		_, err = nested.Exec("nested", 1)
		require.NoError(t, err)
		require.NoError(t, nested.Commit())
		rows, err := g.Tx().Query("open")
		require.NoError(t, err)

		require.NoError(t, g.Seal(t.Context()))
		require.False(t, rows.Next())
		require.Error(t, rows.Err(), "the rows are incomplete")
		n, err := QueryInt(t.Context(), pinned, "owner")
		require.NoError(t, err)
		require.EqualValues(t, 7, n)
		require.Equal(t, []string{
			"direct", "savepoint paxoscommit_nested", "nested", "release savepoint paxoscommit_nested",
		}, d.ran)
	})
}
