package txn

import (
	"errors"
	"os"
	"path"
	"strings"
	"sync"
	"testing"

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
