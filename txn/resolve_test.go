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
	"paxoscommit/txn/internal/rm"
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
	_, err := a.direct.ExecContext(limited(t), "set local lock_timeout = 100; "+migrate)
	require.True(t, classify(err).Has(rm.LockUnavailable), "got %v", err)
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

// doubt leaves a transaction prepared in these databases, as if its client had crashed.
func (l *scriptLab) doubt(x scriptTx, preparedIn ...*scriptDB) scriptTx {
	for _, db := range preparedIn {
		db.plant(0, db.xidOf(x))
	}
	return x
}

func operatorChooses(commit bool) func(Doubt) (bool, error) {
	return func(Doubt) (bool, error) { return commit, nil }
}

func TestEmptyDoubtsMeansThatNothingIsInDoubt(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).addRange(-foreignRange, "2=b ", 0)
		list, err := Doubts(limited(t), l.config())
		require.NoError(t, err)
		require.Empty(t, list)

		l.db(2).fail("ListPrepared", errScriptDown)
		_, err = Doubts(limited(t), l.config())
		require.ErrorIs(t, err, errScriptDown)
		_, err = Doubts(limited(t), l.config(l.only(1)))
		require.ErrorContains(t, err, "database 2 is a participant but was not scanned")
		_, err = Doubts(limited(t), l.config(func(c *Config) { c.Databases = nil }))
		require.ErrorContains(t, err, "Config.Databases is empty")

		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		list, err = Doubts(limited(t), l.config(l.only(1)))
		require.NoError(t, err)
		require.Len(t, list, 1)
		require.Equal(t, d.String(), list[0].ID)
	})
}

func TestFinishWaitsForRecovery(t *testing.T) {
	runScriptCase(t, "undecided", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).addRange(foreignRange, "", 0)
		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		require.Equal(t, ErrAborted, client.Finish(limited(t), d.String(), never))
		require.Equal(t, core.Aborted, l.db(1).state(d))
	})
	runScriptCase(t, "committed", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).addRange(foreignRange, "", 0)
		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		l.db(2).decide(d.id, core.Committed)
		scans := l.db(1).count("ListPrepared")
		require.ErrorContains(t, client.Finish(within(t, time.Second), d.String(), never),
			"still unresolved")
		require.Less(t, l.db(1).count("ListPrepared")-scans, 10, "it pauses between scans")

		time.AfterFunc(time.Second/2, func() { l.db(1).fail("ListPrepared", errScript) })
		require.ErrorIs(t, client.Finish(within(t, time.Second), d.String(), never), errScript)
		l.db(1).fail("ListPrepared", nil)
		require.NoError(t, client.Finish(limited(t), d.String(), never))
		require.Equal(t, core.Committed, l.db(1).state(d))
	})
	runScriptCase(t, "last resource fails", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).fail("Decision", errScript)
		d, begun := l.doubt(foreignLastResourceTx(1), l.db(1)), time.Now()
		require.ErrorAs(t, client.Finish(limited(t), d.String(), never), new(*UnknownError))
		require.Equal(t, client.config.Grace+client.config.AnswerTime, time.Since(begun))
	})
}

func TestFinishAsksNoOperatorIfNothingIsPrepared(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		forgotten, lost := foreignLastResourceTx(1), foreignTx(1, 1)
		client := l.open(l.only(2))
		require.ErrorIs(t, client.Finish(limited(t), forgotten.String(), never), ErrForgotten)
		client = l.open()
		require.ErrorIs(t, client.Finish(limited(t), lost.String(), never), ErrForgotten)
		require.Error(t, client.Finish(limited(t), "no ID", never))
	})
}

func TestHeuristicCompletionAppliesChoiceToParticipants(t *testing.T) {
	for name, c := range map[string]struct {
		tx     scriptTx
		commit bool
		want   error
	}{
		"range is gone, commit":       {foreignLastResourceTx(1), true, nil},
		"range is gone, roll back":    {foreignLastResourceTx(1), false, ErrAborted},
		"servers are gone, commit":    {foreignTx(1, 1), true, nil},
		"servers are gone, roll back": {foreignTx(1, 1), false, ErrAborted},
	} {
		runScriptCase(t, name, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			client := l.open()
			d, want := l.doubt(c.tx, l.db(1)), outcomeFor(c.commit)
			require.Equal(t, c.want, client.Finish(limited(t), d.String(), operatorChooses(c.commit)))
			require.Equal(t, want, l.db(1).state(d))
			require.Equal(t, []core.Value{want, want, core.NoValue},
				[]core.Value{l.db(1).decision(d.id), l.db(2).decision(d.id), l.db(3).decision(d.id)})
			require.Equal(t, c.want, client.Finish(limited(t), d.String(), never), "it can be repeated")
		})
	}
}

func TestHeuristicCompletionNeedsChoiceAndAllParticipants(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
		commit := operatorChooses(true)
		require.ErrorContains(t, l.open(l.only(1)).Finish(limited(t), d.String(), commit),
			"database 2 is a")
		require.ErrorContains(t, l.open(l.only(2)).Finish(limited(t), d.String(), commit),
			"database 1 is a")
		require.ErrorContains(t, l.open().Finish(limited(t), d.String(), never), "no operator")
		for _, db := range []*scriptDB{l.db(1), l.db(2)} {
			require.Equal(t, core.Prepared, db.state(d))
			require.Equal(t, core.NoValue, db.decision(d.id))
		}
	})
}

// TestInterruptedHeuristicCompletionStaysAtomic covers invariant T9. One request fails while an
// operator commits, and then a second operator tries to roll back.
func TestInterruptedHeuristicCompletionStaysAtomic(t *testing.T) {
	for _, c := range []struct {
		db     int
		method string
		nth    int
		want   core.Value // Committed once database 2 has the first operator's record
	}{
		{1, "ListPrepared", 1, core.Aborted},
		{1, "PeekDecision", 1, core.Aborted},
		{1, "PeekDecision", 2, core.Aborted},
		{2, "InsertHeuristic", 1, core.Aborted},
		{2, "Decision", 1, core.Committed},
		{1, "InsertHeuristic", 1, core.Committed},
		{1, "Decision", 1, core.Committed},
		{1, "Resolve", 1, core.Committed},
		{2, "Resolve", 1, core.Committed},
	} {
		runScriptCase(t, c.method, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			client := l.open()
			d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
			l.db(c.db).on(c.method, onCall(c.nth, takes(0, errScript)))
			require.ErrorIs(t, client.Finish(limited(t), d.String(), operatorChooses(true)), errScript)
			if c.method != "Resolve" {
				require.Zero(t, l.db(1).count("Resolve")+l.db(2).count("Resolve"))
			}
			want := map[core.Value]error{core.Aborted: ErrAborted}[c.want]
			require.Equal(t, want, client.Finish(limited(t), d.String(), operatorChooses(false)))
			require.Equal(t, c.want, l.db(1).state(d))
			require.Equal(t, c.want, l.db(2).state(d))
		})
	}
}

// TestFinishFailsIfHeuristicRecordVanishes: a failover loses the record before it is read back.
func TestFinishFailsIfHeuristicRecordVanishes(t *testing.T) {
	databases := map[string]int{"first record": 2, "second record": 1}
	runScriptCases(t, withDatabases(1, 2), databases, func(t *testing.T, l *scriptLab, n int) {
		client := l.open()
		d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
		l.db(n).on("Decision", onCall(1, func(context.Context) error {
			l.locked(func() { delete(l.db(n).decisions, d.id) })
			return nil
		}))
		err := client.Finish(limited(t), d.String(), operatorChooses(true))
		require.ErrorIs(t, err, errHeuristicVanished)
		require.Zero(t, l.db(1).count("Resolve")+l.db(2).count("Resolve"))
		require.NoError(t, client.Finish(limited(t), d.String(), operatorChooses(true)))
		require.Equal(t, core.Committed, l.db(1).state(d))
		require.Equal(t, core.Committed, l.db(2).state(d))
	})
}

func TestSlowerOperatorAdoptsRecordedDecision(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
		require.NoError(t, l.open().Finish(limited(t), d.String(), func(Doubt) (bool, error) {
			return false, l.db(2).InsertHeuristic(limited(t), d.id, true)
		}))
		require.Equal(t, core.Committed, l.db(1).state(d))
		require.Equal(t, core.Committed, l.db(2).state(d))
	})
}

// TestHeuristicDecisionSurvivesInOneParticipant: database 2 was restored, and has lost its record.
func TestHeuristicDecisionSurvivesInOneParticipant(t *testing.T) {
	for commit, want := range map[bool]error{true: nil, false: ErrAborted} {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			d := l.doubt(foreignTx(1, 1), l.db(2))
			require.NoError(t, l.db(1).InsertHeuristic(limited(t), d.id, commit))
			require.Equal(t, want, l.open().Finish(limited(t), d.String(), never))
			require.Equal(t, outcomeFor(commit), l.db(2).decision(d.id))
			require.Equal(t, outcomeFor(commit), l.db(2).state(d))
		})
	}
}
