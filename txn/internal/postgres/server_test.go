package postgres

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// shared is the one server of this package. The tests that use it do not run in parallel.
var shared struct {
	once   sync.Once
	server *testdb.Server
	admin  *pgxpool.Pool
	err    error
}

func TestMain(m *testing.M) {
	code := m.Run()
	if shared.server != nil {
		if err := shared.server.Stop(); err != nil {
			panic(err)
		}
	}
	os.Exit(code)
}

// resetSQL leaves an empty table t and three roles: app logs in, and may become tenant or guest.
const resetSQL = `select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app';
	set client_min_messages = error;
	drop schema if exists paxoscommit cascade;
	do $$ begin if to_regclass('t') is null then
		create role tenant; create role guest; create role app login in role tenant, guest;
		grant create on database postgres to app;
		create table t (n int unique deferrable initially deferred);
		grant all on t to app, tenant;
	end if; end $$;
	delete from t`

// fixture is a manager on the shared server.
type fixture struct {
	*Manager
	manager interface {
		rm.Manager
		rm.Isolator
		cut.Database
	}
	t      *testing.T
	ctx    context.Context // ends with the test
	driver string
	wire   wire
	// acquire takes a connection of the application's pool.
	acquire func() driverConn
}

// eachDriver runs a subtest for each driver. params is appended to the connection's URL.
func eachDriver(t *testing.T, params string, test func(*testing.T, *fixture)) {
	for _, name := range []string{"pgxpool", "stdlib", "pq"} {
		t.Run(name, func(t *testing.T) { test(t, newFixture(t, name, params)) })
	}
}

func newFixture(t *testing.T, driver, params string) *fixture {
	t.Helper()
	shared.once.Do(func() {
		shared.server, shared.err = testdb.Start(testdb.PostgreSQL, "", "max_prepared_transactions=9",
			"fsync=off", "wal_init_zero=off", "shared_buffers=8MB", "jit=off", "autovacuum=off")
		if shared.err == nil {
			shared.admin, shared.err = pgxpool.New(context.Background(), shared.server.URL())
		}
	})
	if errors.Is(shared.err, testdb.ErrMissing) && testing.Short() {
		t.Skip(shared.err)
	}
	require.NoError(t, shared.err)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	f := &fixture{t: t, ctx: ctx, driver: driver}
	for _, gid := range f.admin("select gid from pg_prepared_xacts") {
		f.admin("rollback prepared " + quote(gid))
	}
	f.admin(resetSQL)
	if driver == "pgxpool" {
		f.usePgxpool(params)
	} else {
		f.useSQL(f.openDB("postgres", params))
	}
	return f
}

func appURL(database, params string) string {
	return fmt.Sprintf("postgres://app@%s/%s?sslmode=disable%s", shared.server.Address(), database,
		params)
}

func (f *fixture) usePgxpool(params string) {
	config, err := pgxpool.ParseConfig(appURL("postgres", params))
	require.NoError(f.t, err)
	config.ConnConfig.DialFunc = f.wire.DialContext
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	pool, err := pgxpool.NewWithConfig(f.ctx, config)
	require.NoError(f.t, err)
	p := NewPgx(1, pool)
	f.Manager, f.manager = &p.Manager, p
	f.t.Cleanup(func() { go func() { p.Close(); pool.Close() }() }) // they wait for leaks forever
	f.acquire = func() driverConn {
		c, err := pool.Acquire(f.ctx)
		require.NoError(f.t, err)
		f.t.Cleanup(c.Release)
		return pgxConn{c.Conn(), c.Release}
	}
}

func (f *fixture) openDB(database, params string) (db *sql.DB) {
	if f.driver == "pq" {
		connector, err := pq.NewConnector(appURL(database, params))
		require.NoError(f.t, err)
		connector.Dialer(&f.wire)
		db = sql.OpenDB(connector)
	} else {
		config, err := pgx.ParseConfig(appURL(database, params))
		require.NoError(f.t, err)
		config.DialFunc = f.wire.DialContext
		db = stdlib.OpenDB(*config, stdlib.OptionShouldPing(
			func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	}
	db.SetMaxIdleConns(9)
	f.t.Cleanup(func() { db.Close() })
	return db
}

func (f *fixture) useSQL(db *sql.DB) *SQLManager {
	p := NewSQL(1, db, func(c driver.Conn, heard func(error)) {
		pq.SetNoticeHandler(c, func(e *pq.Error) { heard(e) })
	})
	f.Manager, f.manager = &p.Manager, p
	f.acquire = func() driverConn {
		conn, err := db.Conn(f.ctx)
		require.NoError(f.t, err)
		s, err := p.unwrap(conn, func(bool) { conn.Close() })
		require.NoError(f.t, err)
		return s
	}
	return p
}

// admin runs statements as the superuser, and returns the first column of their rows.
func (f *fixture) admin(query string) (column []string) {
	f.t.Helper()
	c, err := shared.admin.Acquire(f.ctx)
	require.NoError(f.t, err)
	defer c.Release()
	results, err := c.Conn().PgConn().Exec(f.ctx, query).ReadAll()
	require.NoError(f.t, err)
	for _, result := range results {
		for _, row := range result.Rows {
			column = append(column, string(row[0]))
		}
	}
	return column
}

// committed returns the rows of table t.
func (f *fixture) committed() []string { return f.admin("select n from t order by n") }

// roundTrips returns how many requests do sends.
func (f *fixture) roundTrips(do func()) int {
	before := f.wire.requests.Load()
	do()
	return int(f.wire.requests.Load() - before)
}

// testBranch is a branch together with the application's handle, for any driver.
type testBranch struct {
	*branch
	f   *fixture
	pgx pgx.Tx     // with pgxpool
	sql *SQLBranch // otherwise
}

func (f *fixture) begin() testBranch { return f.beginAt(sql.LevelDefault) }

func (f *fixture) beginAt(level sql.IsolationLevel) testBranch {
	f.t.Helper()
	b, err := f.manager.BeginAt(f.ctx, "it", level)
	require.NoError(f.t, err)
	f.t.Cleanup(b.Release)
	if b, ok := b.(*PgxBranch); ok {
		return testBranch{branch: &b.branch, f: f, pgx: b.Tx()}
	}
	return testBranch{branch: &b.(*SQLBranch).branch, f: f, sql: b.(*SQLBranch)}
}

func (b testBranch) try(query string, args ...any) (err error) {
	if b.pgx != nil {
		_, err = b.pgx.Exec(b.f.ctx, query, args...)
	} else {
		_, err = b.sql.Gate().ExecContext(b.f.ctx, query, args...)
	}
	return err
}

func (b testBranch) exec(query string, args ...any) testBranch {
	b.f.t.Helper()
	require.NoError(b.f.t, b.try(query, args...))
	return b
}

// value returns the only value of a query, or "" if there is no row.
func (b testBranch) value(query string) (value string) {
	b.f.t.Helper()
	var err error
	if b.pgx != nil {
		err = b.pgx.QueryRow(b.f.ctx, query).Scan(&value)
	} else {
		err = b.sql.Gate().Tx().QueryRowContext(b.f.ctx, query).Scan(&value)
	}
	if !errors.Is(err, sql.ErrNoRows) {
		require.NoError(b.f.t, err)
	}
	return value
}

// wire is a dialer that counts what its connections send.
type wire struct {
	sessions, requests atomic.Int64
	hidesSocket        bool // as some dialers do
	// dropsReady breaks the next connection that reports an open transaction, just before that.
	dropsReady atomic.Bool
}

func (w *wire) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return countingConn{c, w}, nil
}

func (w *wire) Dial(network, address string) (net.Conn, error) {
	return w.DialContext(context.Background(), network, address)
}

func (w *wire) DialTimeout(network, address string, _ time.Duration) (net.Conn, error) {
	return w.Dial(network, address)
}

type countingConn struct {
	net.Conn
	w *wire
}

func (c countingConn) NetConn() net.Conn {
	if c.w.hidesSocket {
		return nil
	}
	return c.Conn
}

func (c countingConn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	rest, isReady := bytes.CutSuffix(into[:n], []byte("Z\x00\x00\x00\x05T")) // ReadyForQuery
	if isReady && c.w.dropsReady.Swap(false) {
		return len(rest), c.Conn.(*net.TCPConn).CloseRead()
	}
	return n, err
}

func (c countingConn) Write(message []byte) (int, error) {
	const cancelRequestSize = 16
	switch {
	case message[0] == 0 && len(message) > cancelRequestSize: // StartupMessage
		c.w.sessions.Add(1)
	case message[0] != 0 && message[0] != 'X': // neither CancelRequest nor Terminate
		c.w.requests.Add(1)
	}
	return c.Conn.Write(message)
}
