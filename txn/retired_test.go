package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestRetiredDatabaseReleasesServers: the servers drop the transactions that they had retained for
// it.
func TestRetiredDatabaseReleasesServers(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	cluster := newCluster(t)
	cluster.crashService(t, "finish", 1, a, b)
	client := cluster.open(nil, a.Database) // resolves the first branch
	require.Eventually(t, func() bool {
		list := cluster.doubts(cluster.addrs, a.Database)
		return len(list) == 1 && list[0].Outcome == "committed" && len(list[0].Prepared) == 0
	}, time.Minute, time.Millisecond)
	require.NoError(t, client.Close(limited(t)))
	cluster.open(nil, a.Database, Retired(2))
	require.Eventually(t, func() bool {
		return len(cluster.doubts(cluster.addrs, a.Database)) == 0
	}, time.Minute, time.Millisecond)
	names, err := cluster.prepared(b)
	require.NoError(t, err)
	for _, name := range names {
		require.NoError(t, b.Resolve(limited(t), name, true))
	}
}

// TestRetiredDatabaseReleasesDecisions: no last resource retains decisions for it.
func TestRetiredDatabaseReleasesDecisions(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			_, err := cluster.open(nil, a.Database, b.Database).dispatcher.nextID(limited(t),
				core.FullSet(2))
			require.NoError(t, err)
			waits := func() (n int) {
				rows, err := adapterOf(b).Query(limited(t),
					"select members from paxoscommit.source where cluster = '"+
						cluster.name+"' and members like '%1=%'")
				require.NoError(t, err)
				return len(rows)
			}
			require.Equal(t, 1, waits())
			cluster.open(nil, Retired(1), b.Database)
			require.Zero(t, waits())
		})
	}
}

func TestRetiredDatabaseAppliesEveryOutcome(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		retired := Retired(4)
		client := l.open(func(c *Config) { c.Databases = append(c.Databases, retired) })
		l.server(1).tell(core.MsgCommit, scriptTx{foreignTx(1, 1).id, core.SetOf(4)})
		l.sleep(100 * time.Millisecond)
		require.Len(t, l.times(l.server(1), core.MsgDone), 1)
		_, err := client.Begin(context.Background(), retired)
		require.ErrorIs(t, err, errRetired)
	})
}
