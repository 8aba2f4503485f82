package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// A test leases whole database servers, so it may run in parallel with others although it kills
// a server, changes its settings or lists all of its prepared transactions. Starting a server costs
// far more than resetting one, so the next test reuses it. A new one is a copy of a template.
var leases = serverPool{
	idle: map[serverType][]*reusableServer{}, held: map[leaseKey]*reusableServer{},
	templates: map[serverType]func() (*testdb.Server, error){},
}

type serverPool struct {
	mu        sync.Mutex
	idle      map[serverType][]*reusableServer
	held      map[leaseKey]*reusableServer
	templates map[serverType]func() (*testdb.Server, error) // each creates one, once
}

// Servers of one type are interchangeable.
type serverType struct {
	kind testdb.Kind
	path string // SERVERS_PATH, which selects the version
	// name is set for PostgreSQL: copies share a system identifier, and the servers of one test
	// must not.
	name string
}

func typeOf(kind testdb.Kind, name string) serverType {
	typ := serverType{kind: kind, path: os.Getenv("SERVERS_PATH")}
	if kind == testdb.PostgreSQL {
		typ.name = name
	}
	return typ
}

type leaseKey struct {
	test, name string
	kind       testdb.Kind
}

// database leases a server until the test ends. The test and its subtests get the same server again
// for the same name. A server whose name begins with "bench" syncs its log.
func database(t testing.TB, kind testdb.Kind, name string) *testdb.Server {
	t.Helper()
	key, typ := leaseKey{t.Name(), name, kind}, typeOf(kind, name)
	s, isHeld := leases.take(key, typ)
	if isHeld {
		return s.Server
	}
	if s == nil {
		template, err := leases.template(typ)
		requireInstalled(t, err)
		s, err = copyServer(typ, template)
		require.NoError(t, err)
	}
	leases.hold(key, s)
	t.Cleanup(func() {
		err := s.reset()
		if err != nil {
			t.Logf("the %v server is not reused: %v", kind, err)
		}
		require.NoError(t, leases.release(key, typ, err == nil && !t.Failed()))
	})
	return s.Server
}

// startServer starts a server with its own settings, which the caller stops.
func startServer(t testing.TB, kind testdb.Kind, settings ...string) *testdb.Server {
	t.Helper()
	s, err := testdb.Start(kind, "", settings...)
	requireInstalled(t, err)
	return s
}

// startCopy is a cheaper startServer, for a test that has no other server of this kind.
func startCopy(t testing.TB, kind testdb.Kind, settings ...string) *testdb.Server {
	t.Helper()
	template, err := leases.template(typeOf(kind, "1"))
	requireInstalled(t, err)
	s, err := template.Copy(settings...)
	require.NoError(t, err)
	return s
}

// requireInstalled is require.NoError, but skips a short test if the database is not installed.
func requireInstalled(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, testdb.ErrMissing) && testing.Short() {
		t.Skip(err)
	}
	require.NoError(t, err)
}

func (typ serverType) settings() []string {
	if typ.kind == testdb.MariaDB {
		return []string{
			"loose-max-statement-time=60", "innodb-lock-wait-timeout=1", "innodb-flush-log-at-trx-commit=2",
			// DROP TABLE fails if another thread writes persistent statistics for a second.
			"innodb-stats-persistent=0",
			// Small caches start faster.
			"innodb-buffer-pool-size=16M", "key-buffer-size=128K", "loose-aria-pagecache-buffer-size=1M",
		}
	}
	settings := []string{"max_prepared_transactions=50", "statement_timeout=60s"}
	if !strings.HasPrefix(typ.name, "bench") {
		// No machine fails here. A new connection takes a page fault for each shared page it touches.
		settings = append(settings, "fsync=off", "wal_init_zero=off", "shared_buffers=8MB", "jit=off")
	}
	return settings
}

// take returns the server that the test or a parent holds, or else an idle one, or else nil.
func (p *serverPool) take(key leaseKey, typ serverType) (s *reusableServer, isHeld bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; key.test != "." && key.test != ""; key.test = path.Dir(key.test) {
		if s := p.held[key]; s != nil {
			return s, true
		}
	}
	if idle := p.idle[typ]; len(idle) > 0 {
		s, p.idle[typ] = idle[len(idle)-1], idle[:len(idle)-1]
	}
	return s, false
}

func (p *serverPool) template(typ serverType) (*testdb.Server, error) {
	p.mu.Lock()
	if p.templates[typ] == nil {
		p.templates[typ] = sync.OnceValues(func() (*testdb.Server, error) {
			return testdb.Create(typ.kind, "")
		})
	}
	create := p.templates[typ]
	p.mu.Unlock()
	return create()
}

func (p *serverPool) hold(key leaseKey, s *reusableServer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held[key] = s
}

func (p *serverPool) release(key leaseKey, typ serverType, isReusable bool) error {
	p.mu.Lock()
	s := p.held[key]
	delete(p.held, key)
	if isReusable {
		p.idle[typ] = append(p.idle[typ], s)
	}
	p.mu.Unlock()
	if isReusable {
		return nil
	}
	return s.Stop()
}

// close stops the idle servers, and removes their files and those of the templates.
func (p *serverPool) close() (err error) {
	for _, create := range p.templates {
		if template, failed := create(); failed == nil {
			err = errors.Join(err, template.Stop())
		}
	}
	for _, idle := range p.idle {
		for _, s := range idle {
			err = errors.Join(err, s.Stop())
		}
	}
	return err
}

// resetSteps has, for each kind, queries whose rows are statements to run. The first step ends all
// other sessions; the rest run when no prepared transaction holds locks any more.
var resetSteps = map[testdb.Kind][]string{
	testdb.PostgreSQL: {
		`select 'select pg_terminate_backend(' || pid || ')' from pg_stat_activity
			where backend_type = 'client backend' and pid <> pg_backend_pid()`,
		`select unnest(array['alter system reset all', 'select pg_reload_conf()']) where exists
			(select from pg_file_settings where sourcefile like '%postgresql.auto.conf')`,
		`select format('drop database %I with (force)', datname) from pg_database
			where not datistemplate and datname <> 'postgres'`,
		`select format('drop schema %I cascade', nspname) from pg_namespace
			where nspname !~ '^(pg_|information_schema$)'
			union all select 'create schema public; grant usage on schema public to public'`,
		`select format('drop owned by %I; drop role %1$I', rolname) from pg_roles
			where rolname !~ '^(pg_|postgres$)'`,
	},
	testdb.MariaDB: {
		`select concat('kill ', id) from information_schema.processlist
			where id <> connection_id() and user not in ('system user', 'event_scheduler')`,
		"select concat('drop database `', schema_name, '`') from information_schema.schemata " +
			"where schema_name not in ('mysql', 'sys', 'information_schema', 'performance_schema')",
	},
}

// fingerprints has, for each kind, queries for the state that reset does not restore.
var fingerprints = map[testdb.Kind][]string{
	testdb.PostgreSQL: {"select proacl::text from pg_proc where proacl is not null order by oid"},
	testdb.MariaDB: {
		"select user from mysql.user order by 1",
		"select routine_name from information_schema.routines where routine_schema = 'mysql' order by 1",
		"show tables from mysql where tables_in_mysql <> 'things'",
		"show global variables where variable_name not like 'gtid%'",
	},
}

// A reusableServer can be returned to the state in which it started.
type reusableServer struct {
	*testdb.Server
	kind    testdb.Kind
	initial []string // the result of fingerprint
	admin   *sql.DB  // see administer
}

func copyServer(typ serverType, template *testdb.Server) (*reusableServer, error) {
	server, err := template.Copy(typ.settings()...)
	if err != nil {
		return nil, err
	}
	driver := "pgx"
	if typ.kind == testdb.MariaDB {
		driver = "mysql"
	}
	s := &reusableServer{Server: server, kind: typ.kind}
	if s.admin, err = sql.Open(driver, s.URL()); err != nil {
		return nil, err
	}
	s.admin.SetMaxOpenConns(1)
	return s, s.administer(func(ctx context.Context, db *sql.DB) (err error) {
		s.initial, err = s.fingerprint(ctx, db)
		return err
	})
}

// reset removes the sessions, prepared transactions and schemas that a test has left. After an
// error the server must not be reused: the test has killed it, or changed it in another way.
func (s *reusableServer) reset() error {
	rollback, steps := "rollback prepared '%s'", resetSteps[s.kind]
	if s.kind == testdb.MariaDB {
		rollback = "xa rollback '%s'"
	}
	return s.administer(func(ctx context.Context, db *sql.DB) error {
		_ = runGenerated(ctx, db, steps[0]) // a session may have ended by itself
		xids, err := preparedIn(ctx, s.kind, db)
		for _, xid := range xids {
			_, failed := db.ExecContext(ctx, fmt.Sprintf(rollback, xid))
			err = errors.Join(err, failed)
		}
		for _, step := range steps[1:] {
			if err == nil {
				err = runGenerated(ctx, db, step)
			}
		}
		if err != nil {
			return err
		}
		now, err := s.fingerprint(ctx, db)
		if err == nil && !slices.Equal(now, s.initial) {
			return errors.New("the test has changed users, privileges, tables or global settings")
		}
		return err
	})
}

func (s *reusableServer) fingerprint(ctx context.Context, db *sql.DB) (all []string, err error) {
	for _, query := range fingerprints[s.kind] {
		values, err := lastColumn(ctx, db, query)
		if err != nil {
			return nil, err
		}
		all = append(all, values...)
	}
	return all, nil
}

// Stop closes the administrator's connection, and stops the server.
func (s *reusableServer) Stop() error { return errors.Join(s.admin.Close(), s.Server.Stop()) }

// administer calls f with one connection of the administrator. In PostgreSQL it stays open, because
// a new backend spends more time on loading the catalog than on a reset.
func (s *reusableServer) administer(f func(context.Context, *sql.DB) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if s.kind == testdb.MariaDB {
		s.admin.SetMaxIdleConns(1)
		defer s.admin.SetMaxIdleConns(0)
	}
	_ = s.admin.PingContext(ctx) // discards a connection that a restart or the test has ended
	return f(ctx, s.admin)
}

// runGenerated runs each row of a query as a statement.
func runGenerated(ctx context.Context, db *sql.DB, query string) error {
	statements, err := lastColumn(ctx, db, query)
	for _, statement := range statements {
		_, failed := db.ExecContext(ctx, statement)
		err = errors.Join(err, failed)
	}
	return err
}

// preparedIn lists the prepared transactions of a server without the help of the adapters.
func preparedIn(ctx context.Context, kind testdb.Kind, db *sql.DB) ([]string, error) {
	if kind == testdb.MariaDB {
		return lastColumn(ctx, db, "xa recover")
	}
	return lastColumn(ctx, db, "select gid from pg_prepared_xacts")
}

// lastColumn returns the last column of each row of a query.
func lastColumn(ctx context.Context, db *sql.DB, query string) (values []string, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	var value sql.NullString // each column overwrites the one before
	for rows.Next() {
		if err := rows.Scan(slices.Repeat([]any{&value}, len(columns))...); err != nil {
			return nil, err
		}
		values = append(values, value.String)
	}
	return values, rows.Err()
}

func TestResetLeavesNothingForTheNextTest(t *testing.T) {
	t.Parallel()
	for kind, c := range map[testdb.Kind]struct{ restored, lasting string }{
		testdb.PostgreSQL: {
			"create role r; create schema s; begin; create table t (); prepare transaction 'x'",
			"revoke execute on function pg_sleep from public",
		},
		testdb.MariaDB: {
			"create database s; create table s.t (n int); " +
				"xa start 'x'; insert into s.t values (1); xa end 'x'; xa prepare 'x'",
			"set global max_connections = 99",
		},
	} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			server := database(t, kind, "1")
			s, _ := leases.take(leaseKey{t.Name(), "1", kind}, serverType{})
			run := func(script string) error {
				return s.administer(func(ctx context.Context, db *sql.DB) (err error) {
					for statement := range strings.SplitSeq(script, "; ") {
						_, failed := db.ExecContext(ctx, statement)
						err = errors.Join(err, failed)
					}
					return err
				})
			}
			require.Same(t, server, s.Server)
			for range 2 { // the second time, any leftover makes a statement fail
				require.NoError(t, run(c.restored))
				// MariaDB detaches a branch a moment after its session has ended.
				require.Eventually(t, func() bool { return s.reset() == nil }, waitTimeout, time.Millisecond)
			}
			require.NoError(t, run(c.lasting))
			require.ErrorContains(t, s.reset(), "has changed")
		})
	}
}
