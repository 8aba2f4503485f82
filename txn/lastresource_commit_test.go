package txn

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// In these tests the second database of a pair is the last resource.
var deciders = []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB}

// TestLastResourceRecoveryAfterCrash: a service kills itself during a commit, and another one
// recovers its transaction.
func TestLastResourceRecoveryAfterCrash(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, stage string
		want        int // the first account's balance
	}{
		{"before any prepares", "prepare", 0},
		{"when the other has prepared", "prepared", 0},
		{"before the decision", "decide", 0},
		{"when it is decided", "decided", 1},
		{"when all have committed", "finished", 1},
	} {
		for _, kind := range deciders {
			t.Run(c.name+"/"+kind.String(), func(t *testing.T) {
				t.Parallel()
				a, b := pair(t, kind)
				cluster := withoutServers(t)
				cluster.open(nil, a.Database, b.Database)
				cluster.crashService(t, c.stage, 1, a, b)
				require.Equal(t, c.want, settled(t, cluster, a, b))
			})
		}
	}
}

// TestAbortRecordFencesDelayedCommit: a service stops between the prepare and the commit point, for
// longer than Grace.
func TestAbortRecordFencesDelayedCommit(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			hanging := (&service{Stage: "decide", Pass: 1, Signal: syscall.SIGSTOP}).start(t, cluster, a, b)
			var out bytes.Buffer
			hanging.Stdout = &out
			require.NoError(t, hanging.Start())
			defer hanging.Process.Kill()
			require.Eventually(t, func() bool {
				names, err := cluster.prepared(a)
				return err == nil && len(names) > 0
			}, time.Minute, 10*time.Millisecond)
			cluster.open(nil, a.Database, b.Database)
			require.Zero(t, settled(t, cluster, a, b))
			require.NoError(t, hanging.Process.Signal(syscall.SIGCONT))
			require.NoError(t, hanging.Wait())
			require.Equal(t, "aborted", out.String())
			require.Zero(t, settled(t, cluster, a, b))
		})
	}
}

// TestLastResourceAmongThreeDatabases: each transaction has its own last resource.
func TestLastResourceAmongThreeDatabases(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	c := newSubject(t, testdb.PostgreSQL, "2")
	c.Database.(*Postgres).adapter.Num = 3
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database, c.Database)
	for _, set := range [][]*subject{{a, b, c}, {a, b}, {a, c}, {b, c}} {
		var list []Database
		for _, s := range set {
			list = append(list, s.Database)
		}
		tx, err := client.Begin(limited(t), list...)
		require.NoError(t, err)
		for _, s := range set {
			require.NoError(t, s.run(tx.branchIn(s.Database), add))
		}
		id := tx.ID()
		require.NoError(t, tx.Commit(limited(t)))
		require.NoError(t, client.Outcome(limited(t), id))
		require.Empty(t, client.dispatcher.txs)
	}
	for _, s := range []*subject{a, b, c} {
		s.holds(t, 3)
	}
}

// TestPaxosClientRecoversLastResourceBranches, and knows their outcomes.
func TestPaxosClientRecoversLastResourceBranches(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			before := withoutServers(t)
			tx := begin(t, before.open(longTimeouts, a.Database, b.Database), 2, 5, a, b)
			id := tx.ID()
			require.NoError(t, tx.Commit(limited(t)))
			before.crashService(t, "decided", 1, a, b)
			client := newCluster(t).open(nil, a.Database, b.Database)
			require.Equal(t, 6, settled(t, before, a, b))
			require.NoError(t, client.Outcome(limited(t), id))
			require.NoError(t, begin(t, client, 2, 1, a, b).Commit(limited(t)))
		})
	}
}

// TestNoCommitAfterRangeIsDeleted: a service stops for a day with an open transaction. The abort
// record is deleted with its range, and the transaction still cannot commit. Then the client
// registers a new range.
func TestNoCommitAfterRangeIsDeleted(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			hangs := true
			var client *Client
			client = cluster.open(func(c *Config) {
				longTimeouts(c)
				c.stage = func(name string) {
					if name != "decide" || !hangs {
						return
					}
					hangs = false
					id := rangeOf(client)
					v, err := b.Decision(limited(t), xid.FromRecordKey(id, 1), true)
					require.NoError(t, err)
					require.Equal(t, core.Aborted, v)
					require.NoError(t, adapterOf(b).DeleteRange(limited(t), id, func() error { return nil }))
				}
			}, a.Database, b.Database)
			err := begin(t, client, 1, 1, a, b).Commit(limited(t))
			require.ErrorIs(t, err, ErrAborted)
			require.ErrorIs(t, err, rm.ErrUnknownRange)
			require.Zero(t, settled(t, cluster, a, b))
			require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
			require.Equal(t, 1, settled(t, cluster, a, b))
		})
	}
}

// rangeOf returns a client's ID range for transactions over databases 1 and 2.
func rangeOf(c *Client) int64 { return c.lastResource.allocatorFor(core.FullSet(2)).id }

// TestDecisionLogGarbageCollection: while transfers continue, ranges are deleted as soon as no
// participant needs them.
func TestDecisionLogGarbageCollection(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := withoutServers(t)
			quick := func(c *Config) { c.hour = 20 * time.Millisecond }
			client := cluster.open(quick, a.Database, b.Database)
			came := 0
			for end := time.Now().Add(3 * time.Second); time.Now().Before(end); {
				if begin(t, client, 1, 1, a, b).Commit(limited(t)) == nil {
					came++
				}
			}
			require.Equal(t, came, settled(t, cluster, a, b))
			require.NotZero(t, came)
			require.Eventually(t, func() bool {
				var sources, decisions int
				require.NoError(t, b.direct.QueryRow("select (select count(*) from paxoscommit.source "+
					"where cluster = '"+cluster.name+"'), (select count(*) from paxoscommit.decision d "+
					"join paxoscommit.source s on s.id = d.source where cluster = '"+cluster.name+"')").
					Scan(&sources, &decisions))
				return sources+decisions == 0
			}, time.Minute, 10*time.Millisecond, fmt.Sprint(came))
		})
	}
}

// TestParticipantCrashAfterCommitPoint: it crashes after the commit point, and commits when it is
// back.
func TestParticipantCrashAfterCommitPoint(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	cluster := withoutServers(t)
	ctx, decided := decision(t)
	client := cluster.open(func(c *Config) {
		longTimeouts(c)
		c.stage = func(name string) {
			if name == "decided" {
				a.server.Kill()
				decided()
			}
		}
	}, a.Database, b.Database)
	require.NoError(t, begin(t, client, 1, 1, a, b).Commit(ctx))
	b.holds(t, -1)
	require.NoError(t, a.server.Restart())
	require.Equal(t, 1, settled(t, cluster, a, b))
}

// TestOnlyLastResourceModeBlocks: the highest-numbered database crashes during eight commits. Their
// other branches keep their locks in last-resource mode, and not in Paxos Commit mode.
func TestOnlyLastResourceModeBlocks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		cluster   func(testing.TB) *cluster
		keepLocks int
	}{
		{"the last database decides", withoutServers, 8},
		{"three servers decide", newCluster, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, testdb.PostgreSQL)
			for _, s := range []*subject{a, b} {
				_, err := s.direct.Exec("insert into things select i, 0 from generate_series(3, 8) i")
				require.NoError(t, err)
				config := s.Database.(*Postgres).pool.Config()
				config.MaxConns = 10
				larger, err := newPool(t, config)
				require.NoError(t, err)
				s.Database = PostgreSQL(s.Number(), larger)
			}
			cluster := c.cluster(t)
			var prepared atomic.Int32
			dead := make(chan struct{})
			ctx, killed := decision(t)
			client := cluster.open(func(config *Config) {
				longTimeouts(config)
				config.stage = func(name string) {
					if name == "prepared" && c.keepLocks == 0 {
						prepared.Add(1)
						<-dead
					}
				}
			}, a.Database, b.Database)
			isCommitting := func() bool { return prepared.Load() == 16 }
			if c.keepLocks > 0 { // a decision that is not sent yet would just abort
				isCommitting = blockDecisions(t, b, 8)
			}
			var group sync.WaitGroup
			for id := range 8 {
				tx := begin(t, client, id+1, 1, a, b)
				group.Go(func() { _ = tx.Commit(ctx) }) // counted below
			}
			require.Eventually(t, isCommitting, waitTimeout, time.Millisecond)
			b.server.Kill()
			close(dead)
			killed()
			group.Wait()
			names, err := cluster.prepared(a)
			require.NoError(t, err)
			t.Logf("while the last database is down, %d of 8 transactions keep their locks", len(names))
			require.Len(t, names, c.keepLocks)
			require.NoError(t, b.server.Restart())
			require.Equal(t, 8-c.keepLocks, settled(t, cluster, a, b))
		})
	}
}

// blockDecisions makes decisions wait in a PostgreSQL until it is killed. The result reports
// whether n of them do.
func blockDecisions(t *testing.T, s *subject, n int) func() bool {
	blocker, err := s.direct.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	_, err = blocker.Exec("lock table paxoscommit.decision")
	require.NoError(t, err)
	return func() bool {
		var waiting int
		err := blocker.QueryRow("select count(*) from pg_locks where not granted").Scan(&waiting)
		return err == nil && waiting >= n
	}
}
