package txn

import (
	"errors"
	"testing"

	"paxoscommit/internal/servers"

	"github.com/stretchr/testify/require"
)

// TestCompoundPrepareIsDurable: a branch that MariaDB has prepared inside a compound statement is
// in the binary log, and survives a kill.
func TestCompoundPrepareIsDurable(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s, ctx := startServer(t, servers.MariaDB, "log-bin=bin", "sync-binlog=1"), limited(t)
	defer func() { require.NoError(t, s.Stop()) }()
	a := &account{subject: &subject{direct: openSQL(t, "mysql", s.URL())}}
	if a.isMySQL() {
		t.Skip("MySQL has no compound statements")
	}
	a.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	b, err := MariaDB(1, a.direct).begin(ctx, "compound")
	require.NoError(t, err)
	_, err = b.(*MariaTx).ExecContext(ctx, "update things set n = 1")
	require.NoError(t, errors.Join(err, b.prepare(ctx)))
	s.Kill()
	b.leave()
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
