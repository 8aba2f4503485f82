package doubtscmd

import (
	"log/slog"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"

	"github.com/stretchr/testify/require"
)

// incident is a bank whose databases have a server each.
type incident struct {
	*bank
	hosts [2]*testdb.Server
	moved int // by one orphan, once it is resolved
}

// The procedures of docs/operations/backup.md. No service runs between the incident and finish.
var procedures = map[string]func(t *testing.T, in incident){
	"restore all databases": func(t *testing.T, in incident) {
		in.crash()
		for _, s := range in.hosts {
			require.NoError(t, s.Save())
		}
		in.requireFinishes(in.moved)
		for _, s := range in.hosts {
			require.NoError(t, s.Restore())
		}
		if in.servers != nil { // they may or may not have retained the abort
			in.requireFinishes(0, "--rollback")
		} else {
			in.requireFinishes(in.moved)
		}
	},
	"recover all databases to a point in time": recoverToPointInTime,
	"restore a participant": func(t *testing.T, in incident) {
		in.crash()
		require.NoError(t, in.hosts[0].Save())
		require.NoError(t, in.hosts[0].Restore())
		in.requireFinishes(in.moved)
	},
	"restore the last resource": func(t *testing.T, in incident) {
		require.NoError(t, in.hosts[1].Save())
		in.crash()
		require.NoError(t, in.hosts[1].Restore())
		if in.servers == nil {
			run(t, in.urls[1], printed(t, "backup", "(?s)```sql\n(.*?)```"))
		}
		in.requireFinishes(0, "--rollback")
	},
	"fail over": func(t *testing.T, in incident) {
		in.crash()
		for i, s := range in.hosts {
			standby, err := s.Standby()
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, standby.Stop()) })
			s.Kill()
			run(t, standby.URL(), "select pg_promote()")
			in.urls[i] = standby.URL()
		}
		in.requireFinishes(in.moved)
	},
	"start on another port for an upgrade": func(t *testing.T, in incident) {
		in.crash()
		require.NoError(t, in.hosts[0].Shutdown())
		old, err := in.hosts[0].Copy("max_prepared_transactions=10")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, old.Stop()) })
		in.at(1, old.URL()).requireFinishes(in.moved)
	},
	"move both to other names and servers": func(t *testing.T, in incident) {
		for i, s := range in.hosts {
			in.urls[i] = newDatabase(t, in.hosts[1-i], "moved")
			shell(t, `pg_dump "$1" | psql -Xq -v ON_ERROR_STOP=1 "$2"`, nil, s.URL(), in.urls[i])
		}
		in.crash()
		in.requireFinishes(in.moved)
	},
	"move both to logical subscribers": moveToSubscribers,
}

// recoverToPointInTime replays the logs onto base backups, up to a time at which a branch was
// prepared. That branch has been resolved since.
func recoverToPointInTime(t *testing.T, in incident) {
	var backups [2]*testdb.Server
	for i, s := range in.hosts {
		backup, err := s.Standby()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, backup.Stop()) })
		backups[i] = backup
	}
	in.crash()
	target := value(t, connect(t, in.urls[0]), "select now()::text")
	in.requireFinishes(in.moved)
	for i, s := range in.hosts {
		run(t, s.URL(), "update account set n = 0") // the accident
		data := value(t, connect(t, s.URL()), "show data_directory")
		s.Kill()
		require.NoError(t, backups[i].Reconfigure("max_prepared_transactions=10",
			"restore_command=cp '"+data+"/pg_wal/%f' %p",
			"recovery_target_time="+target, "recovery_target_action=promote"))
		in.urls[i] = backups[i].URL()
		awaitTrue(t, in.urls[i], "select not pg_is_in_recovery()")
	}
	require.Equal(t, "1", in.prepared())
	if in.servers != nil { // they may or may not have retained the abort
		in.requireFinishes(0, "--rollback")
	} else {
		in.requireFinishes(in.moved)
	}
}

// moveToSubscribers leaves one orphan before the move, and one after it.
func moveToSubscribers(t *testing.T, in incident) {
	var subscribers [2]string
	for i, s := range in.hosts {
		require.NoError(t, s.Reconfigure("max_prepared_transactions=10", "wal_level=logical"))
		subscriber, _ := startPostgres(t)
		subscribers[i] = subscriber.URL()
		shell(t, `pg_dump --schema-only "$1" | psql -Xq -v ON_ERROR_STOP=1 "$2"`, nil,
			s.URL(), subscribers[i])
		run(t, s.URL(), "create publication p for all tables")
		run(t, subscribers[i], "create subscription s connection '"+s.URL()+"' publication p")
	}
	for _, url := range subscribers {
		awaitTrue(t, url, "select bool_and(srsubstate = 'r') from pg_subscription_rel")
	}
	in.crash()
	in.requireFinishes(in.moved)
	for i, s := range in.hosts {
		end := value(t, connect(t, s.URL()), "select pg_current_wal_lsn()")
		awaitTrue(t, s.URL(), "select replay_lsn >= '"+end+"' from pg_stat_replication "+
			"where application_name = 's'")
		s.Kill()
		in.urls[i] = subscribers[i]
	}
	in.crash()
	in.requireFinishes(2 * in.moved)
}

// awaitTrue repeats a query until it returns true.
func awaitTrue(t *testing.T, url, query string) {
	t.Helper()
	db := connect(t, url)
	require.Eventually(t, func() bool {
		var isTrue bool
		return db.QueryRowContext(t.Context(), query).Scan(&isTrue) == nil && isTrue
	}, 2*time.Minute, 100*time.Millisecond, query)
}

func TestFinishWorksAfterEachProcedure(t *testing.T) {
	t.Parallel()
	for name, procedure := range procedures {
		for _, mode := range []string{"last-resource", "Paxos Commit"} {
			t.Run(name+", "+mode, func(t *testing.T) {
				t.Parallel()
				in := incident{moved: 10}
				for i := range in.hosts {
					in.hosts[i], _ = startPostgres(t)
				}
				var servers []string
				if mode == "Paxos Commit" {
					servers, _ = startServers(t, "dev", 3)
					in.moved = 0
				}
				in.bank = newBank(t, "dev", servers, in.hosts[0].URL(), in.hosts[1].URL())
				procedure(t, in)
			})
		}
	}
}

// printed returns the first group of a pattern in a page of docs/operations.
func printed(t *testing.T, name, pattern string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(page(t, name))
	require.NotNil(t, match, "%s lacks %s", name, pattern)
	return match[1]
}

// shell runs a script in an empty directory, and returns its output. It first replaces each key of
// edits, which the script must contain.
func shell(t *testing.T, script string, edits map[string]string, args ...string) []byte {
	for from, to := range edits {
		require.Contains(t, script, from)
		script = strings.Replace(script, from, to, 1)
	}
	require.NotContains(t, script, "10.0.0.", "the script must reach only the servers of this test")
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = t.TempDir(), &stderr
	output, err := cmd.Output()
	require.NoError(t, err, "%s", &stderr)
	return output
}

// clientFlags returns the flags with which MariaDB's programs connect to a server.
func clientFlags(s *testdb.Server) string {
	host, port, _ := net.SplitHostPort(s.Address())
	return "--no-defaults -h " + host + " -P " + port + " -u root"
}

// Loading the dump drops its databases, so the dump must have everything that was in them.
func TestDocumentedDumpRestoresMariaDB(t *testing.T) {
	t.Parallel()
	pg, _ := startPostgres(t)
	maria := startMariaDB(t)
	run(t, maria.URL(), "create database shop", "create database crm",
		"create procedure crm.p() select 1",
		"create event crm.e on schedule every 1 day disable do select 1")
	b := newBank(t, "shop", nil, pg.URL(), "root@tcp("+maria.Address()+")/shop")
	dump := shell(t, printed(t, "backup", "`(mysqldump .*?)`"),
		map[string]string{"mysqldump": "mariadb-dump " + clientFlags(maria)})
	b.crash()
	run(t, maria.URL(), "create table crm.newer (n int)")

	require.NoError(t, maria.RunScript(dump))
	run(t, maria.URL(), "set sql_safe_updates = 0", printed(t, "backup", "(?s)```sql\n(.*?)```"))
	b.requireFinishes(0, "--rollback")
	for from, want := range map[string]string{
		"tables where table_schema": "0", "routines where routine_schema": "1",
		"events where event_schema": "1",
	} {
		query := "select count(*) from information_schema." + from + " = 'crm'"
		require.Equal(t, want, value(t, connect(t, maria.URL()), query), from)
	}
}

// Another cluster's row holds the store IDs by which that cluster recognizes its branches.
func TestDocumentedDeregistrationSparesOtherClusters(t *testing.T) {
	t.Parallel()
	pg, _ := startPostgres(t)
	maria := startMariaDB(t)
	b := newBank(t, "shop", nil, pg.URL(), maria.URL())
	databases := []txn.Database{
		txn.PostgreSQLDB(1, connect(t, pg.URL())), txn.MariaDB(2, connect(t, maria.URL())),
	}
	client, err := txn.Open(t.Context(), txn.Config{
		Cluster: "shop", Databases: databases, Log: slog.New(slog.DiscardHandler),
		AnswerTime: resolveTimeout,
	})
	require.NoError(t, err)
	defer client.Close(t.Context())
	view := func() error {
		return client.View(t.Context(), databases, func(*txn.Tx) error { return nil })
	}
	for _, url := range b.urls {
		run(t, url, "insert into paxoscommit.clusters (cluster, mark, number, servers) "+
			"values ('crm', '', 1, '')", "update paxoscommit.clusters set servers = 'a b c'")
	}
	require.ErrorContains(t, view(), "uses Paxos Commit servers")
	for _, url := range b.urls {
		run(t, url, printed(t, "../transactions/views", "`(update paxoscommit.clusters .*?)`"))
		require.Equal(t, "crm", value(t, connect(t, url),
			"select cluster from paxoscommit.clusters where servers <> ''"))
	}
	require.NoError(t, view())
}
