package txn

import (
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// A dump has no prepared branches. The copy has the database ID and the timeline ID of the
// original, and a higher LSN, so only its system identifier reveals the move.
func TestMoveToDumpThatLosesPrepareIsReported(t *testing.T) {
	t.Parallel()
	for name, newCluster := range map[string]func(testing.TB) *cluster{
		"Paxos Commit": newCluster, "last resource": withoutServers,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			moved, last := failoverPair(t)
			target := database(t, testdb.PostgreSQL, "copy")
			addr, lead := redirectable(t, moved.server.Address())
			db := PostgreSQL(1, poolAt(t, addr))
			client := newCluster(t).openDoomed(beforePhaseTwo(func() {
				dump, err := moved.server.Dump("paxoscommit")
				require.NoError(t, err)
				require.NoError(t, target.RunScript(dump))
				advanceWAL(t, target, moved.server)
				moved.server.Kill()
				lead(target.Address())
			}), db, last.Database)
			tx := begin(t, client, 1, 1, &subject{Database: db, kind: moved.kind}, last)
			var lost *LostError
			require.ErrorAs(t, tx.Commit(limited(t)), &lost)
			require.EqualValues(t, 1, client.Stats().MaybeLost)
		})
	}
}

// advanceWAL writes WAL on a server until its LSN exceeds that of another.
func advanceWAL(t *testing.T, server, other *testdb.Server) {
	const flushed = "select pg_current_wal_flush_lsn() - '0/0'"
	var lsn, goal int64
	require.NoError(t, pool(t, other).QueryRow(limited(t), flushed).Scan(&goal))
	for p := pool(t, server); lsn <= goal; {
		_, err := p.Exec(limited(t), "select pg_logical_emit_message(true, '', ''), pg_switch_wal()")
		require.NoError(t, err)
		require.NoError(t, p.QueryRow(limited(t), flushed).Scan(&lsn))
	}
}
