package txn

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// pair returns two databases for transfers, numbered 1 and 2.
func pair(t *testing.T, kind testdb.Kind) (a, b *subject) {
	a, b = newSubject(t, testdb.PostgreSQL, "1"), newSubject(t, kind, "2")
	b.call(2)
	return a, b
}

// call renumbers a database.
func (s *subject) call(n int) {
	switch db := s.Database.(type) {
	case *Postgres:
		db.adapter.Num = n
	case *MariaSQL:
		db.adapter.Num = n
	}
}

// begin opens a transaction that moves an amount from the second database to the first, in the row
// with that ID.
func begin(t *testing.T, client *Client, id, amount int, a, b *subject) *Tx {
	t.Helper()
	tx, err := tryBegin(limited(t), client, id, amount, a, b)
	require.NoError(t, err)
	return tx
}

func tryBegin(ctx context.Context, client *Client, id, amount int, a, b *subject) (*Tx, error) {
	tx, err := client.Begin(ctx, a.Database, b.Database)
	if err != nil {
		return nil, err
	}
	for i, db := range []*subject{a, b} {
		query := fmt.Sprintf("update things set n = n + (%d) where id = %d", amount*(1-2*i), id)
		if err := db.run(tx.branchIn(db.Database), query); err != nil {
			tx.Rollback()
			return nil, err
		}
	}
	return tx, nil
}

// settled waits until the cluster has no prepared branch, and returns the first account's balance.
// The second must have the opposite.
func settled(t *testing.T, c *cluster, a, b *subject) int {
	t.Helper()
	require.Eventually(t, func() bool {
		for _, db := range []*subject{a, b} {
			names, err := c.prepared(db)
			if err != nil || len(names) > 0 {
				return false
			}
		}
		return true
	}, time.Minute, 50*time.Millisecond, "something stays prepared")
	came := a.sum(t)
	require.Zero(t, came+b.sum(t), "money is missing")
	return came
}

// TestRecoveryAfterServiceCrash: a service kills itself during a commit, and another one recovers
// its transaction.
func TestRecoveryAfterServiceCrash(t *testing.T) {
	t.Parallel()
	either := []int{0, 1}
	for _, c := range []struct {
		name, stage string
		pass        int
		want        []int // the first account's possible balances
	}{
		{"BeforeAnyPrepare", "prepare", 1, []int{0}},
		{"WhenOneHasPrepared", "prepared", 1, either},
		{"WhenAllHavePrepared", "prepared", 2, either},
		{"WhenTheOutcomeIsKnown", "finish", 1, []int{1}},
		{"WhenOneHasCommitted", "finished", 1, []int{1}},
	} {
		for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
			t.Run(c.name+"/"+kind.String(), func(t *testing.T) {
				t.Parallel()
				a, b := pair(t, kind)
				cluster := newCluster(t)
				cluster.crashService(t, c.stage, c.pass, a, b)
				cluster.open(nil, a.Database, b.Database)
				died := time.Now()
				require.Contains(t, c.want, settled(t, cluster, a, b))
				t.Logf("recovered %v after the crash", time.Since(died).Round(time.Millisecond))
			})
		}
	}
}

// TestRecoveryWorksWithExhaustedPool: transactions have taken the whole pool, perhaps to wait for
// the orphan's locks.
func TestRecoveryWorksWithExhaustedPool(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	cluster := newCluster(t)
	cluster.open(nil, a.Database, b.Database)
	b.direct.SetMaxOpenConns(3)
	for range 2 {
		taken, err := b.direct.Conn(limited(t))
		require.NoError(t, err)
		defer taken.Close()
	}
	cluster.crashService(t, "prepared", 2, a, b)
	require.Eventually(t, func() bool {
		names, err := cluster.prepared(b)
		return err == nil && len(names) == 0
	}, time.Minute, 50*time.Millisecond)
}

// TestRecoveryAfterServicePause: a service stops when both databases have prepared, and others
// recover its transaction. When it resumes it may get an unknown outcome, but no wrong one.
func TestRecoveryAfterServicePause(t *testing.T) {
	t.Parallel()
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := newCluster(t)
			cluster.open(nil, a.Database, b.Database)
			hanging := (&service{Stage: "prepared", Pass: 2, Signal: syscall.SIGSTOP}).
				start(t, cluster, a, b)
			var out bytes.Buffer
			hanging.Stdout = &out
			require.NoError(t, hanging.Start())
			defer hanging.Process.Kill()
			require.Eventually(t, func() bool {
				names, err := cluster.prepared(a)
				return err == nil && len(names) > 0
			}, time.Minute, 10*time.Millisecond)
			since := time.Now()
			came := settled(t, cluster, a, b)
			t.Logf("finished after %v", time.Since(since).Round(time.Millisecond))
			require.NoError(t, hanging.Process.Signal(syscall.SIGCONT))
			require.NoError(t, hanging.Wait())
			require.Contains(t, []string{"unknown", []string{"aborted", "committed"}[came]}, out.String())
			require.Equal(t, came, settled(t, cluster, a, b))
		})
	}
}

// TestRecoveryStopsWhenOwnerCompletes: a service is slow, but alive. Another one has found its
// transaction, and stops retrying once that is complete.
func TestRecoveryStopsWhenOwnerCompletes(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	cluster := newCluster(t)
	recoverer := cluster.open(nil, a.Database, b.Database)
	asks := func() bool {
		recoverer.dispatcher.mu.Lock()
		defer recoverer.dispatcher.mu.Unlock()
		return len(recoverer.dispatcher.timers.armed) > 0
	}
	var found atomic.Bool
	slow := cluster.open(func(c *Config) {
		noScans(c)
		c.stage = func(name string) {
			for i := 0; name == "prepared" && !found.Load() && i < 60_000; i++ {
				time.Sleep(time.Millisecond)
				found.CompareAndSwap(false, asks())
			}
		}
	}, a.Database, b.Database)
	if err := begin(t, slow, 1, 0, a, b).Commit(limited(t)); err != nil { // recovery was faster
		require.ErrorIs(t, err, ErrAborted)
	}
	require.True(t, found.Load())
	require.Eventually(t, func() bool { return !asks() }, time.Minute, 10*time.Millisecond)
}

// TestCommitsNeedServerQuorum: with one server down, transactions continue. With two, commits in
// progress wait until one is back, and soon nothing more is prepared.
func TestCommitsNeedServerQuorum(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	cluster := newCluster(t)
	var twoDie atomic.Bool
	client := cluster.open(func(c *Config) {
		longTimeouts(c)
		c.stage = func(name string) {
			if name == "prepare" && twoDie.CompareAndSwap(true, false) {
				cluster.stops[0]()
				cluster.stops[2]()
			}
		}
	}, a.Database, b.Database)
	commit := func() chan error {
		tx, done := begin(t, client, 1, 1, a, b), make(chan error, 1)
		go func() { done <- tx.Commit(limited(t)) }()
		return done
	}
	require.NoError(t, wait(t, "Commit", commit()))
	for i := range 3 {
		cluster.stops[i]()
		require.NoError(t, wait(t, "Commit", commit()), "server %d is dead", i+1)
		cluster.start(i)
		require.NoError(t, wait(t, "Commit", commit()), "server %d is back", i+1)
	}
	twoDie.Store(true)
	waiting := commit()
	late := begin(t, client, 2, 1, a, b)
	mayCommit := func() error {
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		return client.paxos.checkQuorum(late.id)
	}
	require.Eventually(t, func() bool { return mayCommit() != nil }, time.Minute, 10*time.Millisecond)
	for limit := 100 * time.Millisecond; ; limit *= 2 { // it may expire before the wait for a quorum
		hasty := begin(t, client, 3, 1, a, b)
		short := within(t, limit)
		err := hasty.Commit(short)
		require.ErrorIs(t, err, ErrAborted)
		if strings.Contains(err.Error(), "a majority of the servers is unreachable") {
			break
		}
		require.Less(t, limit, 10*time.Second, "%v", err)
	}
	waits := make(chan error, 1)
	go func() { waits <- late.Commit(limited(t)) }()
	select {
	case err := <-waiting:
		require.Fail(t, "one server has decided alone", "%v", err)
	default:
	}
	cluster.start(2)
	if err := wait(t, "Commit", waiting); err != nil {
		require.ErrorIs(t, err, ErrAborted)
	}
	require.NoError(t, wait(t, "Commit", waits))
	settled(t, cluster, a, b)
}

// TestCrashedParticipantCommitsAfterRestart: it has prepared, and commits as soon as it is back.
func TestCrashedParticipantCommitsAfterRestart(t *testing.T) {
	t.Parallel()
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			cluster := newCluster(t)
			var killed atomic.Bool
			client := cluster.open(func(c *Config) {
				longTimeoutsWithScans(c)
				c.stage = func(name string) {
					// Both have prepared, and commits are about to begin.
					if name == "finish" && killed.CompareAndSwap(false, true) {
						b.server.Kill()
						go b.server.Restart() //nolint:errcheck // without it the commit below waits
					}
				}
			}, a.Database, b.Database)
			require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
			require.True(t, killed.Load())
			require.Equal(t, 1, settled(t, cluster, a, b))
		})
	}
}

func TestRecoveryThatServersRequestIsLogged(t *testing.T) {
	const message = "recovering in-doubt transactions"
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		own, call := l.commit(1, 2)
		l.sleep(100 * time.Millisecond)
		l.server(1).tell(core.MsgCommit, own)
		l.sleep(100 * time.Millisecond)
		require.NoError(t, call.result())
		require.Zero(t, l.log.count(message))
		for seq := 1; seq <= 5; seq++ {
			l.db(1).plant(0, l.db(1).xidOf(foreignTx(1, seq)))
			l.server(1).tell(core.MsgCommit, foreignTx(1, seq))
		}
		l.sleep(100 * time.Millisecond) // before the scan
		require.Empty(t, l.db(1).prepared())
		require.Equal(t, 2, l.log.count(message), "once for each database")
	})
}
