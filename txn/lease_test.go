package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/internal/servers"

	"github.com/stretchr/testify/require"
)

// A test leases whole database servers, so it may run in parallel with others although it kills
// a server, changes its settings or lists all of its prepared transactions. Starting a server costs
// far more than resetting one, so the next test reuses it. A new one is a copy of a template.
var leases = serverPool{
	idle: map[serverType][]*servers.Server{}, held: map[leaseKey]*servers.Server{},
	templates: map[serverType]func() (*servers.Server, error){},
}

type serverPool struct {
	mu        sync.Mutex
	idle      map[serverType][]*servers.Server
	held      map[leaseKey]*servers.Server
	templates map[serverType]func() (*servers.Server, error) // each creates one, once
}

// Servers of one type are interchangeable.
type serverType struct {
	kind servers.Kind
	path string // SERVERS_PATH, which selects the version
	// name is set for PostgreSQL: copies share a system identifier, and the servers of one test
	// must not.
	name string
}

type leaseKey struct {
	test, name string
	kind       servers.Kind
}

// database leases a server until the test ends. The test and its subtests get the same server again
// for the same name. A server whose name begins with "bench" syncs its log.
func database(t testing.TB, kind servers.Kind, name string) *servers.Server {
	t.Helper()
	key := leaseKey{t.Name(), name, kind}
	typ := serverType{kind: kind, path: os.Getenv("SERVERS_PATH")}
	if kind == servers.PostgreSQL {
		typ.name = name
	}
	s, isHeld := leases.take(key, typ)
	if isHeld {
		return s
	}
	if s == nil {
		template, err := leases.template(typ)
		requireInstalled(t, err)
		s, err = template.Copy()
		require.NoError(t, err)
	}
	leases.hold(key, s)
	t.Cleanup(func() {
		isReusable := !t.Failed() && resetServer(kind, s) == nil
		require.NoError(t, leases.release(key, typ, isReusable))
	})
	return s
}

// startServer starts a server with its own settings, which the caller stops.
func startServer(t testing.TB, kind servers.Kind, settings ...string) *servers.Server {
	t.Helper()
	s, err := servers.Start(kind, "", settings...)
	requireInstalled(t, err)
	return s
}

// requireInstalled is require.NoError, but skips a short test if the database is not installed.
func requireInstalled(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, servers.ErrMissing) && testing.Short() {
		t.Skip(err)
	}
	require.NoError(t, err)
}

func (typ serverType) settings() []string {
	if typ.kind == servers.MariaDB {
		return []string{
			"loose-max-statement-time=60", "innodb-lock-wait-timeout=1", "innodb-flush-log-at-trx-commit=2",
			// DROP TABLE fails if another thread writes persistent statistics for a second.
			"innodb-stats-persistent=0",
			"loose-idle-transaction-timeout=2", // ends the session of a service that hangs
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
func (p *serverPool) take(key leaseKey, typ serverType) (s *servers.Server, isHeld bool) {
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

func (p *serverPool) template(typ serverType) (*servers.Server, error) {
	p.mu.Lock()
	if p.templates[typ] == nil {
		p.templates[typ] = sync.OnceValues(func() (*servers.Server, error) {
			return servers.Create(typ.kind, "", typ.settings()...)
		})
	}
	create := p.templates[typ]
	p.mu.Unlock()
	return create()
}

func (p *serverPool) hold(key leaseKey, s *servers.Server) {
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
var resetSteps = map[servers.Kind][]string{
	servers.PostgreSQL: {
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
	servers.MariaDB: {
		`select concat('kill ', id) from information_schema.processlist
			where id <> connection_id() and user not in ('system user', 'event_scheduler')`,
		"select concat('drop database `', schema_name, '`') from information_schema.schemata " +
			"where schema_name not in ('mysql', 'sys', 'information_schema', 'performance_schema')",
	},
}

// resetServer removes the sessions, prepared transactions, schemas and roles that a test has left.
// After an error, for example if the test has killed the server, it must not be reused.
func resetServer(kind servers.Kind, s *servers.Server) error {
	driver, rollback := "pgx", "rollback prepared '%s'"
	if kind == servers.MariaDB {
		driver, rollback = "mysql", "xa rollback '%s'"
	}
	db, err := sql.Open(driver, s.URL())
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	steps := resetSteps[kind]
	_ = runGenerated(ctx, db, steps[0]) // a session may have ended by itself
	xids, err := preparedIn(ctx, kind, db)
	for _, xid := range xids {
		_, failed := db.ExecContext(ctx, fmt.Sprintf(rollback, xid))
		err = errors.Join(err, failed)
	}
	for _, step := range steps[1:] {
		if err == nil {
			err = runGenerated(ctx, db, step)
		}
	}
	return err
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
func preparedIn(ctx context.Context, kind servers.Kind, db *sql.DB) ([]string, error) {
	if kind == servers.MariaDB {
		return lastColumn(ctx, db, "xa recover", new(int), new(int), new(int))
	}
	return lastColumn(ctx, db, "select gid from pg_prepared_xacts")
}

// lastColumn returns the last column of a query, and scans those before it into ignored.
func lastColumn(
	ctx context.Context, db *sql.DB, query string, ignored ...any,
) (values []string, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var value string
		if err := rows.Scan(append(ignored, &value)...); err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, rows.Err()
}
