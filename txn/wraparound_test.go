package txn

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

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
	require.NoError(t, os.Remove(filepath.Join(dir, "postmaster.pid")))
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
