package doubtscmd

import (
	"fmt"
	"strings"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/postgres"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// The columns that hold the oldest transaction ID and multixact ID, of a table and of a database.
var (
	transactionIDs = [2]string{"relfrozenxid", "datfrozenxid"}
	multixactIDs   = [2]string{"relminmxid", "datminmxid"}
)

// exhaust brings a server to a wraparound, until the test ends. It backdates a temporary table,
// which no vacuum can freeze, so that the server counts 2^31 - 1,000,000 IDs as used.
func exhaust(t *testing.T, s *testdb.Server, columns [2]string) {
	const oldest = "'2148483648'"
	other := newDatabase(t, s, "vacuumed")
	conn, err := connect(t, s.URL()).Conn(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = conn.ExecContext(t.Context(), fmt.Sprintf("create temporary table old (n int); "+
		"update pg_class set %s = %s where relname = 'old'; "+
		"update pg_database set %s = %[2]s where datname = 'postgres'", columns[0], oldest, columns[1]))
	require.NoError(t, err)
	run(t, other, "vacuum freeze") // it computes the limits again
}

// The orphans keep vacuum from freeing IDs, and are more than Open resolves.
func TestFinishResolvesOrphansAtWraparound(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"last resource": 0, "Paxos Commit": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, _ := startPostgres(t)
			second, _ := startPostgres(t)
			require.NoError(t, first.Reconfigure("max_prepared_transactions=40"))
			servers, _ := startServers(t, "dev", size)
			b := newBank(t, "dev", servers, newDatabase(t, first, "stock"), second.URL())
			for range 40 {
				b.crashIdle()
			}
			exhaust(t, first, transactionIDs)
			_, err := connect(t, b.urls[0]).ExecContext(t.Context(), "select pg_current_xact_id()")
			require.ErrorContains(t, err, "wraparound")
			require.Equal(t, 40, strings.Count(b.doubts(exitDone, "finish"), ": aborted\n"))
			b.requireMoved(0)
		})
	}
}

// No standby has these branches, and without a transaction ID nothing can wait for one.
func TestWraparoundReportsNoUnreplicatedVote(t *testing.T) {
	t.Parallel()
	s, _ := startPostgres(t)
	for _, gid := range []string{"pd1_dev_1", "px1_dev_1"} {
		run(t, s.URL(), "begin", "prepare transaction '"+gid+"'")
	}
	exhaust(t, s, transactionIDs)
	run(t, s.URL(), "alter system set synchronous_standby_names = 'away'", "select pg_reload_conf()")
	awaitTrue(t, s.URL(), "select current_setting('synchronous_standby_names') = 'away'")
	pool, err := pgxpool.New(t.Context(), s.URL())
	require.NoError(t, err)
	defer pool.Close()
	adapter := postgres.NewPgx(1, pool)
	defer adapter.Close()
	listed, err := adapter.Recover(t.Context(), 0, "pd1_")
	require.NoError(t, err)
	require.Equal(t, []string{"pd1_dev_1"}, listed)
	_, err = adapter.Recover(t.Context(), 0, "px1_")
	require.ErrorContains(t, err, "wraparound")
}

// Recovery confirms a decision by writing to it, so it resolves nothing in such a last resource.
func TestFinishNamesLastResourceThatRejectsWrites(t *testing.T) {
	t.Parallel()
	for cause, reject := range map[string]func(*testing.T, *testdb.Server, *bank){
		"read-only": func(t *testing.T, s *testdb.Server, _ *bank) {
			run(t, s.URL(), "alter database shop set default_transaction_read_only = on")
		},
		"wraparound": func(t *testing.T, s *testdb.Server, _ *bank) {
			exhaust(t, s, transactionIDs)
		},
		"MultiXactIds": func(t *testing.T, s *testdb.Server, b *bank) {
			// Commits in progress lock the ID range, and a further lock needs a multixact.
			run(t, b.urls[1], "begin", "select from paxoscommit.source for key share",
				"prepare transaction 'other'")
			exhaust(t, s, multixactIDs)
		},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			first, _ := startPostgres(t)
			second, _ := startPostgres(t)
			b := newBank(t, "dev", nil, first.URL(), newDatabase(t, second, "shop"))
			b.crashIdle()
			b.crashIdle()
			reject(t, second, b)
			text := b.doubts(exitUnknown, "finish")
			require.Regexp(t, "(?s)(: not resolved: its last resource, database 2, accepts no writes, "+
				"[^\n]*("+cause+").*){2}", text)
			require.NotContains(t, text, "resubmit")
			require.Equal(t, "2", b.prepared())
		})
	}
}

func TestFinishContinuesBesideLastResourceThatRejectsWrites(t *testing.T) {
	t.Parallel()
	s, do := startPostgres(t)
	b := newBank(t, "dev", nil, newDatabase(t, s, "stock"), newDatabase(t, s, "shop"))
	third := newBank(t, "dev", nil, newDatabase(t, s, "other"), newDatabase(t, s, "third"))
	run(t, third.urls[1], "update paxoscommit.clusters set number = 3")
	b.crashIdle()
	// finish begins with the oldest, in whole seconds.
	awaitTrue(t, s.URL(), "select prepared < now() - interval '1 s' from pg_prepared_xacts")
	id := b.prepare(third.nextWord(), core.SetOf(1, 3), "select 1")
	do("alter database shop set default_transaction_read_only = on")
	text := b.finishWithThird(exitUnknown, third.urls[1])
	require.Regexp(t, "(?s)database 2, accepts no writes.*"+id+": aborted\n", text)
}
