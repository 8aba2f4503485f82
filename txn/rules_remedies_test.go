package txn

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rules"

	"github.com/stretchr/testify/require"
)

func TestRemediesOfOpenSurviveRestart(t *testing.T) {
	t.Parallel()
	skipShort(t)
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run(kind.String(), func(t *testing.T) { requireRemediesSurviveRestart(t, kind) })
	}
}

// configuredMariaDB starts a server whose only options are in a file, and returns a function that
// adds a line to it.
func configuredMariaDB(t *testing.T, lines ...string) (*testdb.Server, func(line string)) {
	file, err := os.CreateTemp("", "*.cnf") // the server's user cannot enter t.TempDir
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, errors.Join(file.Close(), os.Remove(file.Name()))) })
	require.NoError(t, file.Chmod(0o644))
	add := func(line string) {
		_, err := file.WriteString(line + "\n")
		require.NoError(t, err)
	}
	add("[mysqld]\n" + strings.Join(lines, "\n"))
	server, err := testdb.Start(testdb.MariaDB, "", "defaults-file="+file.Name())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	return server, add
}

// newUnsafeServer returns a server that violates each rule that a statement can repair, and that a
// zero Config refuses. Its user app has privileges only on its table.
func newUnsafeServer(
	t *testing.T, kind testdb.Kind,
) (a *account, url string, configure func(string)) {
	if kind == testdb.MariaDB {
		server, configure := configuredMariaDB(t, "innodb_flush_log_at_trx_commit = 2", "log_bin = bin",
			"sync_binlog = 0", "loose_xa_detach_on_prepare = off")
		a = &account{subject: subjectOn(t, kind, server), driver: "mysql"}
		a.admin(t, "create user app", "grant all on mysql.things to app")
		return a, strings.Replace(server.URL(), "root", "app", 1), configure
	}
	server, err := testdb.Start(kind, "", "max_prepared_transactions=100")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	a = &account{subject: subjectOn(t, kind, server), driver: "pgxpool"}
	a.direct.SetMaxIdleConns(0) // pgx would reuse one that the restart has ended within a second
	a.admin(t, "create role app login", "grant all on things to app", "alter system set fsync = off")
	require.NoError(t, errors.Join(server.Shutdown(), server.Restart()))
	return a, strings.Replace(server.URL(), "postgres@", "app@", 1), nil
}

// pastedSQL matches what an operator pastes from a refusal, and the assignment in it.
var pastedSQL = regexp.MustCompile(`: ((?:set \w+ ([^;]*)|grant|alter|create).*?;) (?:--|$)`)

// requireRemediesSurviveRestart does only what the errors of Open say, until a service commits.
func requireRemediesSurviveRestart(t *testing.T, kind testdb.Kind) {
	c := newCluster(t)
	admin, url, configure := newUnsafeServer(t, kind)
	last := startCopy(t, testdb.PostgreSQL, "max_prepared_transactions=100")
	t.Cleanup(func() { require.NoError(t, last.Stop()) })
	b := &account{subject: subjectOn(t, testdb.PostgreSQL, last), driver: "pgxpool"}
	serve := func() error {
		a, b := admin.connect(t, 1, url), b.connect(t, 2, b.url())
		config := Config{
			Cluster: c.name, Servers: c.addrs, Databases: []Database{a.Database, b.Database}, Log: c.logger,
		}
		longTimeouts(&config)
		client, err := Open(limited(t), config)
		if err != nil {
			return err
		}
		defer func() { require.NoError(t, client.Close(limited(t))) }()
		return client.Run(limited(t), config.Databases, func(ctx context.Context, tx *Tx) error {
			return errors.Join(a.change(ctx, tx, 1, 1), b.change(ctx, tx, 1, -1))
		})
	}
	refusals := ""
	for err := serve(); err != nil; err = serve() {
		t.Log(err)
		require.NotContains(t, refusals, err.Error(), "the remedy has had no effect")
		refusals += err.Error() + "\n"
		for line := range strings.Lines(err.Error()) {
			match := pastedSQL.FindStringSubmatch(strings.TrimSpace(line) + " ")
			require.NotNil(t, match, line)
			admin.admin(t, strings.Split(strings.TrimSuffix(match[1], ";"), "; ")...)
			if strings.Contains(line, "put that assignment into the configuration file") {
				configure(match[2])
			}
		}
		if kind == testdb.PostgreSQL { // a reload is asynchronous
			require.Eventually(t, func() bool {
				return admin.connect(t, 1, url).finding(t, rules.Durability) == nil
			}, waitTimeout, pollInterval)
		}
	}
	require.Contains(t, refusals, "rule "+rules.Durability)
	require.Contains(t, refusals, "rule "+rules.Privileges)
	isMySQL := kind == testdb.MariaDB && admin.isMySQL()
	require.Equal(t, isMySQL, strings.Contains(refusals, "xa-detach"))
	require.NoError(t, errors.Join(admin.server.Shutdown(), admin.server.Restart()))
	require.NoError(t, serve())
	require.Equal(t, "-2", b.value(t, "select sum(n) from things"))
}

func TestClientFollowsSyncSettingOfRealServer(t *testing.T) {
	t.Parallel()
	skipShort(t)
	var sides [2]*account
	for i, kind := range []testdb.Kind{testdb.MariaDB, testdb.PostgreSQL} {
		server := startCopy(t, kind)
		t.Cleanup(func() { require.NoError(t, server.Stop()) })
		a := &account{subject: subjectOn(t, kind, server), driver: []string{"mysql", "pgxpool"}[i]}
		sides[i] = a.connect(t, i+1, a.url())
	}
	d := openDuo(withoutServers(t), sides[0], sides[1], func(c *Config) { c.allowUnsynced = false })
	setSync := func(maria, postgres string) {
		d.a.admin(t, "set global innodb_flush_log_at_trx_commit = "+maria)
		d.b.admin(t, "alter system set fsync = "+postgres, "select pg_reload_conf()")
		require.Eventually(t, func() bool {
			stats, isOff := d.DatabaseStats(), postgres == "off"
			return (stats[0].Refusal != nil) == isOff && (stats[1].Refusal != nil) == isOff
		}, waitTimeout, pollInterval)
	}
	setSync("2", "off")
	err := d.transfer(limited(t), 1)
	require.ErrorIs(t, err, ErrAborted)
	require.ErrorContains(t, err, "set global innodb_flush_log_at_trx_commit = 1;")
	setSync("1", "on")
	require.NoError(t, d.transfer(limited(t), 1))
	d.holds(t, 1, -1)
}
