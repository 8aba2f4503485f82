package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"strings"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestDriverErrorsAreClassified: the class decides whether Do retries, whether it raises its lock
// timeout, and whether Open continues without a database.
func TestDriverErrorsAreClassified(t *testing.T) {
	t.Parallel()
	const server, lock = rm.FromServer, rm.FromServer | rm.LockUnavailable
	for _, c := range []struct {
		err  error
		want rm.ErrorClass
	}{
		{&pgconn.PgError{Code: "57P03"}, server | rm.Unavailable},
		{&pq.Error{Code: "57P03"}, server | rm.Unavailable},
		{&pgconn.PgError{Code: "40001"}, server | rm.Deadlock},
		{&pgconn.PgError{Code: "40P01"}, server | rm.Deadlock},
		{&pgconn.PgError{Code: "55P03"}, lock}, // NOWAIT
		{&pgconn.PgError{Code: "55P03", Routine: "ProcessInterrupts"}, lock | rm.LockTimeout},
		{&pq.Error{Code: "55P03", Routine: "ProcessInterrupts"}, lock | rm.LockTimeout},
		{&pgconn.PgError{Code: "28P01"}, server}, // a wrong password
		{mysql.ErrInvalidConn, rm.Unavailable},
		{&mysql.MySQLError{Number: 1020}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1213}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1614}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1399, Message: "in the ROLLBACK ONLY state"}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1399, Message: "in the IDLE state"}, server},
		{&mysql.MySQLError{Number: 1205}, lock},
		{&mysql.MySQLError{Number: 3572}, lock},
		{&mysql.MySQLError{Number: 1045}, server}, // a wrong password
		{errors.New("an error of the application"), 0},
	} {
		err := fmt.Errorf("database 1: %w", c.err)
		assert.Equal(t, c.want, classify(err), "%v", err)
		assert.Equal(t, c.want.Has(rm.Unavailable), isUnavailable(err), "%v", err)
	}
	for _, err := range []error{
		&net.OpError{Op: "dial", Err: io.EOF}, context.DeadlineExceeded, io.ErrUnexpectedEOF,
		driver.ErrBadConn, io.EOF, // lib/pq behind a proxy whose database is down
	} {
		assert.True(t, isUnavailable(fmt.Errorf("database 1: %w", err)), "%v", err)
	}
}

func TestNilAndZeroDatabasesAreRejected(t *testing.T) {
	t.Parallel()
	good, ctx := &quick{n: 1}, limited(t)
	client := newCluster(t).open(longTimeouts, good)
	nothing := func(context.Context, *Tx) error { return nil }
	for _, db := range []Database{
		nil, &Postgres{}, &PostgresDB{}, &MariaSQL{}, &Resource[Branch]{},
		(*Postgres)(nil), (*PostgresDB)(nil), (*MariaSQL)(nil), (*Resource[Branch])(nil),
		new(PostgresDB).WithRecoveryPool(nil), new(MariaSQL).WithRecoveryPool(nil),
		Isolated(nil, sql.LevelSerializable), Isolated(&Postgres{}, sql.LevelSerializable),
	} {
		list := []Database{db}
		_, err := Open(ctx, Config{Cluster: "zero", Databases: list})
		require.ErrorIs(t, err, errMissingDatabase)
		require.ErrorIs(t, client.Run(ctx, list, nothing), errMissingDatabase)
		require.ErrorIs(t, client.View(ctx, list, nil), errMissingDatabase)
		err = client.Run(ctx, []Database{good}, func(ctx context.Context, tx *Tx) error {
			require.Error(t, tx.Finally(db, func(context.Context) error { return nil }))
			return client.Run(ctx, list, nothing)
		})
		require.ErrorIs(t, err, errMissingDatabase)
	}
	require.PanicsWithValue(t, "txn: no branch in "+errMissingDatabase.Error(),
		func() { new(Postgres).In(&Tx{}) })
}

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
			require.NoError(t, retryIfSlow(client, func() error {
				tx, err := client.Begin(limited(t), x.Database, y.Database)
				require.NoError(t, err)
				if c.begin != "" {
					require.NoError(t, x.run(tx.branchIn(x.Database), c.begin))
				}
				require.NoError(t, x.run(tx.branchIn(x.Database), add))
				require.NoError(t, y.run(tx.branchIn(y.Database), "update things set n = n - 1 where id = 1"))
				return tx.Commit(limited(t))
			}))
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
