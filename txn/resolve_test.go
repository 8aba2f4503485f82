package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// doubts returns the result of Doubts, which needs no client.
func (c *cluster) doubts(servers []string, databases ...Database) []Doubt {
	c.t.Helper()
	list, err := Doubts(limited(c.t), Config{
		Cluster: c.name, Servers: servers, Databases: databases, Grace: time.Second,
	})
	require.NoError(c.t, err)
	return list
}

// never is a choose function for transactions that need no operator.
func never(Doubt) (bool, error) { return false, errors.New("no operator should be asked") }

// TestDoubtsInLastResourceMode: a service crashes before and after the commit point.
func TestDoubtsInLastResourceMode(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			for i, want := range []string{"open", "committed"} {
				cluster.crashService(t, []string{"decide", "decided"}[i], 1, a, b)
				list := cluster.doubts(nil, a.Database, b.Database)
				require.Len(t, list, 1)
				d := list[0]
				require.Equal(t, want, d.Outcome)
				require.Equal(t, []int{1, 2}, d.Databases)
				require.Equal(t, []int{1}, d.Prepared)
				require.Positive(t, d.Seconds)
				require.Equal(t, "unknown", cluster.doubts(nil, a.Database)[0].Outcome)
				client := cluster.open(nil, a.Database, b.Database)
				err := client.Finish(limited(t), d.ID, never)
				require.Equal(t, want == "committed", err == nil, "%v", err)
				names, err := cluster.prepared(a)
				require.NoError(t, err)
				require.Empty(t, names, "it is not finished yet")
				require.NoError(t, client.Close(limited(t)), "or it recovers the next one too early")
				require.Equal(t, i, settled(t, cluster, a, b))
			}
			require.Empty(t, cluster.doubts(nil, a.Database, b.Database))
			for i, only := range []*subject{a, b} {
				_, err := Doubts(limited(t), Config{
					Cluster: cluster.name, Databases: []Database{only.Database}, Grace: time.Millisecond,
				})
				require.ErrorContains(t, err, fmt.Sprintf("database %d is a participant but was not", 2-i))
			}
		})
	}
}

// TestRecoveryUnblocksMigration: DDL waits for the locks of an orphaned branch. The next service's
// client recovers that, so it must be opened first.
func TestRecoveryUnblocksMigration(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	cluster := withoutServers(t)
	cluster.crashService(t, "decided", 1, a, b)
	const migrate = "alter table things add m int"
	soon, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := a.direct.ExecContext(soon, migrate)
	require.Error(t, err)
	cluster.open(nil, a.Database, b.Database)
	_, err = a.direct.ExecContext(limited(t), migrate)
	require.NoError(t, err)
}

// TestDoubtsListsOtherClusters: another cluster's branch is listed, and left alone. Swapped numbers
// are rejected, because a database would seem to have no branch.
func TestDoubtsListsOtherClusters(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	cluster := withoutServers(t)
	cluster.crashService(t, "decide", 1, a, b)
	id := cluster.doubts(nil, a.Database, b.Database)[0].ID
	swapped := []Database{PostgreSQL(2, pool(t, a.server)), PostgreSQL(1, pool(t, b.server))}
	_, err := Doubts(limited(t), Config{Cluster: cluster.name, Databases: swapped})
	require.ErrorContains(t, err, "database 1: registered as database 2 of cluster "+cluster.name)
	require.ErrorContains(t, err, "database 2: registered as database 1 of cluster "+cluster.name)
	require.False(t, swapped[0].(*Postgres).adapter.HasRecoveryPool(), "its sessions stay open")

	ours := cluster.name
	cluster.name = "another"
	client := cluster.open(nil, a.Database, b.Database)
	list, err := client.Doubts(limited(t))
	require.NoError(t, err)
	i := slices.IndexFunc(list, func(d Doubt) bool { return d.ID == id })
	require.Equal(t, [...]string{ours, "unknown"}, [...]string{list[i].Cluster, list[i].Outcome})
	err = client.Finish(limited(t), id, never)
	require.ErrorContains(t, err, "belongs to another cluster")
	cluster.name = ours
	cluster.open(nil, a.Database, b.Database)
	require.Zero(t, settled(t, cluster, a, b))
}

// TestDoubtsReportsUnconfiguredDatabase: the servers know the cluster's databases even when no
// service runs. One that is not configured may hold a branch of which no server has heard.
func TestDoubtsReportsUnconfiguredDatabase(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	cluster := newCluster(t)
	require.NoError(t, cluster.open(nil, a.Database, b.Database).Close(limited(t)))
	config := Config{Cluster: cluster.name, Servers: cluster.addrs}
	config.Databases = []Database{PostgreSQL(2, pool(t, b.server))}
	_, err := Doubts(limited(t), config)
	require.ErrorContains(t, err, "database 1 is a participant but was not scanned")
	config.Databases = append(config.Databases, PostgreSQL(1, pool(t, a.server)))
	_, err = Doubts(limited(t), config)
	require.NoError(t, err)
}

// TestDoubtsReportsUnresponsiveDatabase: the database accepts the connection, and never responds.
func TestDoubtsReportsUnresponsiveDatabase(t *testing.T) {
	t.Parallel()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer socket.Close()
	db, err := sql.Open("mysql", "root@tcp("+socket.Addr().String()+")/")
	require.NoError(t, err)
	defer db.Close()
	_, err = Doubts(limited(t), Config{
		Cluster: "dev", Databases: []Database{MariaDB(1, db)}, AnswerTime: 50 * time.Millisecond,
	})
	require.ErrorContains(t, err, "database 1: no response in 50ms")
}

// TestHeuristicDecisionIsRecordedOnce: the last resource was restored without its decisions. One
// operator decides, and a second one gets the first one's decision.
func TestHeuristicDecisionIsRecordedOnce(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			cluster.crashService(t, "decide", 1, a, b)
			tx, _, err := link.ParseID(cluster.doubts(nil, a.Database, b.Database)[0].ID)
			require.NoError(t, err)
			source, _ := xid.RecordKey(tx)
			require.NoError(t, adapterOf(b).DeleteRange(limited(t), source, func() error { return nil }))
			d := cluster.doubts(nil, a.Database, b.Database)[0]
			require.Equal(t, "forgotten", d.Outcome)
			require.Contains(t, d.Next, "check in the data of database 2 whether it committed there")
			client := cluster.open(nil, a.Database, b.Database)
			require.ErrorContains(t, client.Finish(limited(t), d.ID, never), "no operator should be asked")
			// And then this operator crashes.
			isCommitted, err := recordHeuristic(limited(t), client.databases.decisionLog(2), tx, false)
			require.NoError(t, err)
			require.False(t, isCommitted)
			isCommitted, err = recordHeuristic(limited(t), client.databases.decisionLog(2), tx, true)
			require.NoError(t, err)
			require.False(t, isCommitted, "the first operator has decided")
			d = cluster.doubts(nil, a.Database, b.Database)[0]
			require.Equal(t, "aborted", d.Outcome)
			require.Contains(t, d.Next, "heuristic decision recorded")
			for range 2 { // the second time it is complete
				require.ErrorIs(t, client.Finish(limited(t), d.ID, never), ErrAborted)
			}
			require.Zero(t, settled(t, cluster, a, b))
		})
	}
}

// TestHeuristicCompletionAfterLossOfAllServers: all servers have lost their data directories, and
// both branches are prepared.
func TestHeuristicCompletionAfterLossOfAllServers(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	cluster := newCluster(t)
	cluster.crashService(t, "prepared", 2, a, b)
	cluster.stopAll()
	list, err := Doubts(limited(t), Config{
		Cluster: cluster.name, Servers: cluster.addrs, Databases: []Database{a.Database, b.Database},
	})
	require.ErrorContains(t, err, "no server has responded", "so an empty list would prove nothing")
	i := slices.IndexFunc(list, func(d Doubt) bool { return d.Cluster == cluster.name })
	d := list[i]
	require.Equal(t, "unknown", d.Outcome)
	require.Contains(t, d.Next, "too few servers respond")
	client := withoutServers(t).open(nil, a.Database, b.Database)
	require.ErrorIs(t, client.Finish(limited(t), d.ID, func(d Doubt) (bool, error) {
		require.Equal(t, d.Databases, d.Prepared)
		return false, nil
	}), ErrAborted)
	require.ErrorIs(t, client.Finish(limited(t), d.ID, never), ErrAborted, "it is over")
	require.ErrorIs(t, client.Finish(limited(t), "1000100100000007_3", never), ErrForgotten)
	require.Zero(t, settled(t, cluster, a, b))
}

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
