package txn

import (
	"database/sql"
	"maps"
	"strings"
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// TestSessionDefaultsOfPools: a transfer and its recovery work whatever session defaults a pool
// has.
func TestSessionDefaultsOfPools(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		postgres map[string]string
		maria    string
		begin    string // PostgreSQL needs it to write
	}{
		{
			name: "read only", begin: "set transaction read write",
			postgres: map[string]string{"default_transaction_read_only": "on"},
		},
		{name: "no autocommit", maria: "autocommit=0"},
		{
			name: "serializable", maria: "tx_isolation='serializable'",
			postgres: map[string]string{"default_transaction_isolation": "serializable"},
		},
		{
			name: "short timeouts", maria: "max_statement_time=5&innodb_lock_wait_timeout=1",
			postgres: map[string]string{
				"statement_timeout": "5s", "lock_timeout": "1s", "idle_in_transaction_session_timeout": "5s",
			},
		},
		{
			name: "odd texts", maria: "sql_mode='ANSI,ORACLE'",
			postgres: map[string]string{
				"standard_conforming_strings": "off", "search_path": "pg_catalog,public",
				"intervalstyle": "iso_8601", "row_security": "off",
			},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, testdb.MariaDB)
			config := a.Database.(*Postgres).pool.Config()
			maps.Copy(config.ConnConfig.RuntimeParams, c.postgres)
			p, err := newPool(t, config)
			require.NoError(t, err)
			db, err := sql.Open("mysql", b.server.URL()+"?"+strings.ReplaceAll(c.maria, "'", "%27"))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, db.Close()) })
			x, y := &subject{Database: PostgreSQL(1, p)}, &subject{Database: MariaDB(2, db)}
			cluster := newCluster(t)
			client := cluster.open(nil, x.Database, y.Database)
			tx, err := client.Begin(limited(t), x.Database, y.Database)
			require.NoError(t, err)
			if c.begin != "" {
				require.NoError(t, x.run(tx.branchIn(x.Database), c.begin))
			}
			require.NoError(t, x.run(tx.branchIn(x.Database), add))
			require.NoError(t, y.run(tx.branchIn(y.Database), "update things set n = n - 1 where id = 1"))
			require.NoError(t, tx.Commit(limited(t)))
			cluster.crashService(t, "finish", 1, a, b)
			settled(t, cluster, a, b)
			conn, err := b.direct.Conn(limited(t))
			require.NoError(t, err)
			defer conn.Close()
			_, err = conn.ExecContext(limited(t), "update paxoscommit.identity set writes = writes + 1")
			require.NoError(t, err, "a session keeps a lock on it")
		})
	}
}

// TestWrongPoolIsRejected: a pool is nil, or belongs to another kind of database.
func TestWrongPoolIsRejected(t *testing.T) {
	t.Parallel()
	maria, pg := newSubject(t, testdb.MariaDB, "2"), newSubject(t, testdb.PostgreSQL, "1")
	libPQ, err := sql.Open("postgres", pg.server.URL())
	require.NoError(t, err)
	defer libPQ.Close()
	for _, c := range []struct {
		db   Database
		want string
	}{
		{nil, "or one with a nil pool"},
		{PostgreSQL(1, nil), "or one with a nil pool"},
		{PostgreSQLDB(1, nil), "or one with a nil pool"},
		{MariaDB(1, nil), "or one with a nil pool"},
		{MariaDB(1, pg.direct), "database 1: the pool is connected to PostgreSQL: want txn.PostgreSQLDB"},
		{MariaDB(1, libPQ), "database 1: the pool is connected to PostgreSQL"},
		{
			PostgreSQLDB(1, maria.direct), "database 1: the driver's connections have type *mysql.mysqlConn",
		},
		{LibPQ[*pq.Error](1, libPQ, nil), "want txn.LibPQ(1, db, pq.SetNoticeHandler)"},
	} {
		config := Config{Cluster: "pools", Databases: []Database{c.db}}
		_, err := Open(limited(t), config)
		require.ErrorContains(t, err, c.want)
		_, err = Doubts(limited(t), config)
		require.ErrorContains(t, err, c.want)
	}
}
