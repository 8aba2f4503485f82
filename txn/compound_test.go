package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

// TestCompoundPrepareIsDurable: a branch that MariaDB has prepared inside a compound statement is
// in the binary log, and survives a kill.
func TestCompoundPrepareIsDurable(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s, ctx := startServer(t, testdb.MariaDB, "log-bin=bin", "sync-binlog=1"), limited(t)
	defer func() { require.NoError(t, s.Stop()) }()
	a := &account{subject: &subject{direct: openSQL(t, "mysql", s.URL())}}
	if a.isMySQL() {
		t.Skip("MySQL has no compound statements")
	}
	a.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	b, err := MariaDB(1, a.direct).adapter.Begin(ctx, "compound")
	require.NoError(t, err)
	_, err = sqlOf(b).ExecContext(ctx, "update things set n = 1")
	require.NoError(t, errors.Join(err, b.Prepare(ctx)))
	s.Kill()
	b.Release()
	require.NoError(t, s.Restart())

	a.direct = openSQL(t, "mysql", s.URL())
	rows, err := a.direct.QueryContext(ctx, "show binlog events in 'bin.000001'")
	require.NoError(t, err)
	defer rows.Close()
	var events []string
	for rows.Next() {
		var kind, other string
		require.NoError(t, rows.Scan(&other, &other, &kind, &other, &other, &other))
		events = append(events, kind)
	}
	require.Contains(t, events, "XA_prepare")
	a.admin(t, "xa commit 'compound'")
	require.Equal(t, "1", a.value(t, "select n from things"))
}

// TestErrorAfterCompoundCommitIsNoAbort: an interruption may hit the compound statement after its
// XA COMMIT. Only a rollback that succeeds proves an abort.
func TestErrorAfterCompoundCommitIsNoAbort(t *testing.T) {
	t.Parallel()
	skipShort(t)
	a, ctx := newAccount(t, 1, "mysql"), limited(t)
	connector, err := mysql.MySQLDriver{}.OpenConnector(a.url())
	require.NoError(t, err)
	db := sql.OpenDB(interruptingConnector{connector})
	defer db.Close()
	m := MariaDB(1, db)
	m.adapter.IsMySQL = a.isMySQL()
	b, err := m.adapter.Begin(ctx, "interrupted")
	require.NoError(t, err)
	_, err = sqlOf(b).ExecContext(ctx, "update things set n = 1 where id = 1")
	require.NoError(t, err)
	err = b.CommitOnePhase(ctx)
	require.Error(t, err)
	require.False(t, rm.IsRolledBack(err))
	require.Equal(t, 1, a.sum(t))
}

// interruptingConnector reports an interruption after each one-phase commit.
type interruptingConnector struct{ driver.Connector }

func (c interruptingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	return interruptingConn{conn}, err
}

type interruptingConn struct{ driver.Conn }

func (c interruptingConn) Raw() driver.Conn { return c.Conn }

func (c interruptingConn) ExecContext(
	ctx context.Context, query string, args []driver.NamedValue,
) (driver.Result, error) {
	result, err := c.Conn.(driver.ExecerContext).ExecContext(ctx, query, args)
	if err == nil && strings.Contains(query, "ONE PHASE") {
		err = &mysql.MySQLError{Number: 1317, Message: "Query execution was interrupted"}
	}
	return result, err
}
