package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// addTenants creates ordinary roles that may change things, and a function that takes one.
func addTenants(t *testing.T, a *account) {
	t.Helper()
	a.admin(t, "create role tenant_app login", "create role tenant_1 role tenant_app",
		"create role tenant_2 role tenant_app", "grant all on things to tenant_1, tenant_2",
		"create schema paxoscommit authorization tenant_app",
		"create or replace function enter() returns text language sql as "+
			"$$ select set_config('role', 'tenant_1', true) $$")
}

func asTenantApp(url string) string { return strings.Replace(url, "postgres@", "tenant_app@", 1) }

// TestPreparedBranchBelongsToSessionRole, so that resolving it needs no SET ROLE. Deferred triggers
// still run under the transaction's role.
func TestPreparedBranchBelongsToSessionRole(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		addTenants(t, a)
		a.admin(t, `create or replace function is_tenant() returns trigger language plpgsql as
			$$ begin assert current_user = 'tenant_1'; return null; end $$`,
			"create constraint trigger is_tenant after update on things initially deferred "+
				"for each row execute function is_tenant()")
		owners := make(chan string, 2)
		d := openDuo(c, a.connect(t, 1, asTenantApp(a.url())), b, func(c *Config) {
			c.stage = func(name string) {
				if owner := ""; name == "prepared" {
					_ = a.direct.QueryRow("select owner from pg_prepared_xacts").Scan(&owner)
					owners <- owner
				}
			}
		})
		ctx := limited(t)
		for _, enter := range []string{"set local role tenant_1", "select enter()"} {
			require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, enter), d.a.change(ctx, tx, 1, 1),
					d.b.change(ctx, tx, 1, -1))
			}))
			require.Equal(t, "tenant_app", wait(t, "the PREPARE", owners), enter)
		}
		d.holds(t, 2, -2)
	})
}

// TestSessionRolesStillCommit: the application changes the role of whole sessions, and
// returns them to the pool like that. Recovery may then borrow one.
func TestSessionRolesStillCommit(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		addTenants(t, a)
		d, ctx := openDuo(c, a.connect(t, 1, asTenantApp(a.url())), b), limited(t)
		for i := range 4 {
			require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, fmt.Sprint("set role tenant_", 1+i%2)),
					d.a.change(ctx, tx, 1, 1), d.b.change(ctx, tx, 1, -1))
			}))
		}
		d.holds(t, 4, -4)
		if driver == "pgxpool" { // its recovery has connections of its own
			return
		}
		require.NoError(t, d.Close(ctx)) // returns the recovery connection
		defer d.a.Close()
		d.a.pool.SetMaxIdleConns(0)
		d.a.pool.SetMaxIdleConns(1)
		require.NoError(t, execOn(t, d.a.pool, "set role tenant_1"))
		rows, err := adapterOf(d.a).Query(ctx, "select current_user")
		require.NoError(t, err)
		require.Equal(t, [][]string{{"tenant_app"}}, rows)
	})
}

// TestRecoveryLeaksNoRoleThroughPgBouncer: an older client has prepared branches under a tenant's
// role. Unrelated queries keep their own role while recovery resolves them.
func TestRecoveryLeaksNoRoleThroughPgBouncer(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		a := newAccount(t, 1, driver)
		addTenants(t, a)
		pooled, _ := startPgBouncer(t, a.server, "ignore_startup_parameters = extra_float_digits")
		a.admin(t, "alter role postgres set role tenant_app") // for PgBouncer's sessions
		_, err := pooled.Exec(limited(t), "select pg_terminate_backend(pg_backend_pid())")
		require.Error(t, err)
		defer a.admin(t, "set role none; alter role postgres reset role")
		url := pooled.Config().ConnString()
		if driver == "postgres" {
			url = strings.Replace(url, "default_query_exec_mode=exec", "binary_parameters=yes", 1)
		}
		db := a.connect(t, 1, url)
		defer db.Close()

		var leaks atomic.Int64
		var others sync.WaitGroup
		ctx, stop := context.WithCancel(limited(t))
		defer others.Wait()
		defer stop()
		for range 2 {
			others.Go(func() {
				for ctx.Err() == nil {
					var user string
					err := pooled.QueryRow(context.WithoutCancel(ctx), "select current_user").Scan(&user)
					if err == nil && user == "tenant_1" {
						leaks.Add(1)
					}
				}
			})
		}
		older, err := pgx.Connect(ctx, asTenantApp(a.url()))
		require.NoError(t, err)
		defer older.Close(context.Background())
		for i := range 20 {
			_, err = older.Exec(ctx, "begin; set local role tenant_1; "+add+"; prepare transaction 'old'")
			require.NoError(t, err)
			err = db.Resolve(ctx, "old", i%2 == 0)
			if driver == "postgres" {
				require.ErrorContains(t, err, "WithRecoveryPool")
				direct := a.connect(t, 1, url).Database.(*PostgresDB).
					WithRecoveryPool(openSQL(t, driver, asTenantApp(a.url())))
				err = direct.adapter.Resolve(ctx, "old", i%2 == 0)
				direct.adapter.Close()
			}
			require.NoError(t, err)
			time.Sleep(time.Millisecond)
		}
		require.Zero(t, leaks.Load())
		a.holds(t, 10)
	})
}

// TestWraparoundWarningIsNoStandbyFailure: during its last 40 million transaction IDs PostgreSQL
// warns in each transaction that writes.
func TestWraparoundWarningIsNoStandbyFailure(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server of its own")
	}
	t.Parallel()
	server, ctx := startNearWraparound(t), limited(t)
	pool, err := pgxpool.New(ctx, server.URL())
	require.NoError(t, err)
	defer pool.Close()
	db, err := sql.Open("postgres", server.URL())
	require.NoError(t, err)
	defer db.Close()
	for name, d := range map[string]Database{
		"pgx": PostgreSQL(1, pool), "pq": LibPQ(1, db, pq.SetNoticeHandler),
	} {
		t.Run(name, func(t *testing.T) {
			client, err := Open(ctx, Config{Cluster: "shop", Databases: []Database{d}})
			require.NoError(t, err)
			defer client.Close(ctx)
			var id string
			require.NoError(t, client.Do(ctx, []Database{d}, func(tx *Tx) error {
				id = tx.ID()
				return nil
			}))
			require.NoError(t, client.Outcome(ctx, id))
			require.NoError(t, client.View(ctx, []Database{d}, func(*Tx) error { return nil }))
		})
	}
	var age int
	require.NoError(t, db.QueryRow("select max(age(datfrozenxid)) from pg_database").Scan(&age))
	require.Greater(t, age, 1<<31-40_000_000, "PostgreSQL has stopped warning")
}

// startNearWraparound returns a server that has 21 million transaction IDs left. An abandoned
// replication slot keeps vacuum from freeing any.
func startNearWraparound(t *testing.T) *testdb.Server {
	server, err := testdb.Start(testdb.PostgreSQL, "", "wal_level=logical")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	admin, err := sql.Open("pgx", server.URL())
	require.NoError(t, err)
	defer admin.Close()
	var dir, bin string
	require.NoError(t, admin.QueryRow("select current_setting('data_directory'), setting "+
		"from pg_config where name = 'BINDIR'").Scan(&dir, &bin))
	_, err = admin.Exec("select pg_create_logical_replication_slot('cdc', 'pgoutput'); checkpoint")
	require.NoError(t, err)
	server.Kill()
	const next = 2028 << 20 // begins a file of pg_xact, which PostgreSQL then creates
	command := []string{filepath.Join(bin, "pg_resetwal"), "-f", "-x", strconv.Itoa(next), dir}
	if os.Getuid() == 0 { // which it refuses to run as
		command = append([]string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"},
			command...)
	}
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, server.Restart())
	return server
}

// TestInterruptedStatementEndsBehindPgBouncer: like a commit that waits for a standby, pg_sleep
// does not notice a closed connection. A busy machine may deliver a cancel request too late, so
// the test makes several attempts.
func TestInterruptedStatementEndsBehindPgBouncer(t *testing.T) {
	t.Parallel()
	a := newSubject(t, testdb.PostgreSQL, "1")
	p, _ := startPgBouncer(t, a.server)
	db := PostgreSQL(1, p).adapter
	defer db.Close()
	const sleepers = " from pg_stat_activity where wait_event = 'PgSleep'"
	isSleeping := func() (is bool) {
		require.NoError(t, a.direct.QueryRow("select count(*) > 0"+sleepers).Scan(&is))
		return is
	}
	for range 10 {
		ctx, cancel := context.WithCancel(limited(t))
		done := make(chan error, 1)
		go func() {
			_, err := db.Query(ctx, "select pg_sleep(600)")
			done <- err
		}()
		for ctx.Err() == nil && !isSleeping() {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
		require.ErrorIs(t, wait(t, "the query", done), context.Canceled)
		for range 100 {
			if !isSleeping() {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
		_, err := a.direct.Exec("select pg_terminate_backend(pid, 60000)" + sleepers)
		require.NoError(t, err)
	}
	require.Fail(t, "no cancel request has reached the backend")
}

// TestOpenSkipsDatabaseThatIsDownBehindPgBouncer: the pooler accepts connections, and ends them
// with an error of its own.
func TestOpenSkipsDatabaseThatIsDownBehindPgBouncer(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	p, _ := startPgBouncer(t, b.server, "query_wait_timeout = 2")
	b.kill()
	defer func() { require.NoError(t, b.restart()) }()
	down := PostgreSQL(2, p)
	client := withoutServers(t).open(longTimeouts, a.Database, down)
	nothing := func(*Tx) error { return nil }
	require.NoError(t, client.Do(limited(t), []Database{a.Database}, nothing))
	require.ErrorContains(t, client.Do(limited(t), []Database{down}, nothing),
		"database 2 has been unavailable since Open")
}

// TestLastResourceRollsBackBeforeAbortRecord: behind a pooler, the record may need the server
// connection that the branch holds.
func TestLastResourceRollsBackBeforeAbortRecord(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("prepare", hangs)
		l.db(2).on("Decision", func(ctx context.Context) error {
			if l.db(2).activeBranches() > 0 {
				return hangs(ctx)
			}
			return nil
		})
		_, call := l.commit(1, 2)
		l.sleep(time.Minute)
		require.ErrorIs(t, call.result(), ErrAborted)
	})
}

func TestOpenContinuesWithoutDatabaseBehindFullPgBouncer(t *testing.T) {
	t.Parallel()
	skipShort(t)
	const limit = 4
	c, a, b := newAccounts(t, "pgxpool", prepares)
	others, _ := startPgBouncer(t, a.server, fmt.Sprint("max_client_conn = ", limit))
	var held []*pgxpool.Conn
	for range limit {
		conn, err := others.Acquire(limited(t))
		require.NoError(t, err)
		defer conn.Release()
		held = append(held, conn)
	}
	a = a.connect(t, 1, others.Config().ConnString())
	client := c.open(func(c *Config) { c.AnswerTime = waitTimeout }, a.Database, b.Database)
	require.ErrorContains(t, client.databases.downError(1), "max_client_conn")
	require.NoError(t, client.Do(limited(t), []Database{b.Database}, func(tx *Tx) error {
		return b.change(limited(t), tx, 1, 1)
	}))
	for _, conn := range held {
		conn.Release()
	}
	others.Reset()
	require.Eventually(t, func() bool { return client.databases.isUp(1) }, waitTimeout, pollInterval)
}
