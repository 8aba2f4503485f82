package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// TestRestoreFromOldBackup: a real database is restored from a backup of its data directory that
// has prepared branches. Their transactions have completed since, and so have OLD others; then all
// servers have restarted. Branches whose outcome is retained end as before. The rest stay prepared,
// and the log and Doubts report them.
//
//	OLD=50000 go test -run TestRestoreFromOldBackup/PostgreSQL -timeout 1h -v .
func TestRestoreFromOldBackup(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("copies databases: make test-all runs it")
	}
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			if old := int(envInt("OLD", 0)); old > 0 {
				restoreAfter(t, kind, old, 100_000)
				return
			}
			restoreAfter(t, kind, 200, 100_000)
			restoreAfter(t, kind, 200, 100)
		})
	}
}

// restoreAfter completes this many transactions between the backup and the restore. Each server
// retains the latest ones.
func restoreAfter(t *testing.T, kind testdb.Kind, old, keep int) {
	const many = 16 // are prepared in the backup
	a, b := pair(t, kind)
	a.allowSessions(t, 2*many)
	b.allowSessions(t, 2*many)
	for row := range loaded {
		for _, db := range []*subject{a, b} {
			_, err := db.direct.Exec(fmt.Sprintf("insert into things values (%d, 0)", 10+row))
			require.NoError(t, err)
		}
	}
	cluster := newCluster(t)
	cluster.keep = keep
	cluster.restart()

	// Each transaction inserts a row in both databases, which shows its outcome. Half of them abort,
	// because the first database votes no.
	waiting, saved := make(chan bool, 2*many), make(chan struct{})
	client := cluster.open(func(c *Config) {
		longTimeouts(c)
		c.stage = func(name string) {
			if name == "finish" {
				select {
				case <-saved:
				case waiting <- true:
					<-saved
				}
			}
		}
	}, a.Database, b.Database)
	ids := map[string]bool{} // whether it is committed
	var group sync.WaitGroup
	for row := 100; row < 100+many; row++ {
		tx, err := client.Begin(limited(t), a.Database, b.Database)
		require.NoError(t, err)
		for _, db := range []*subject{a, b} {
			query := fmt.Sprintf("insert into things values (%d, 1)", row)
			require.NoError(t, db.run(tx.branchIn(db.Database), query))
		}
		commits := row%2 == 0
		if !commits {
			require.Error(t, a.run(tx.branchIn(a.Database), "insert into things values (1, 1)"))
		}
		ids[tx.ID()] = commits
		group.Go(func() {
			if err := tx.Commit(limited(t)); commits {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, ErrAborted)
			}
		})
	}
	for range many + many/2 { // databases that have prepared, and know the outcome
		wait(t, "outcomes", waiting)
	}
	require.NoError(t, b.server.Save())
	close(saved)
	group.Wait()

	begun := time.Now()
	transferMany(t, client, old, a, b)
	t.Logf("%d transfers, %.0f a second", old, float64(old)/time.Since(begun).Seconds())
	cluster.restart()
	require.NoError(t, b.server.Restore())
	begun = time.Now()
	var held []string
	var err error
	require.Eventually(t, func() bool { // the pool has broken connections
		held, err = cluster.prepared(b)
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	require.Len(t, held, many)

	var log logs
	recoverer := cluster.open(log.use, a.Database, b.Database)
	require.Eventually(t, func() bool {
		held, err = cluster.prepared(b)
		return err == nil && !slices.ContainsFunc(held, func(name string) bool {
			return !log.says("no server knows its outcome", idIn(name))
		})
	}, 2*time.Minute, 100*time.Millisecond, "what stays prepared is reported")
	t.Logf("%d were prepared in the backup: %d have ended, %d stay prepared; after %v", many,
		many-len(held), len(held), time.Since(begun).Round(time.Millisecond))
	switch {
	case old+many <= keep:
		require.Empty(t, held)
	case old > keep+keep/64+many:
		require.Len(t, held, many)
	}
	require.Eventually(t, func() bool { // a busy server may not respond in time
		doubts, err := recoverer.Doubts(limited(t))
		return err == nil && len(doubts) == len(held) && !slices.ContainsFunc(doubts, func(d Doubt) bool {
			return d.Outcome != string(link.BecameForgotten)
		})
	}, 2*time.Minute, 100*time.Millisecond, "doubts do not say that nothing remembers them")
	for _, name := range held { // an operator looks at the first database
		require.Eventually(t, func() bool {
			return b.Resolve(t.Context(), name, ids[idIn(name)]) == nil
		}, time.Minute, time.Millisecond)
	}
	require.Equal(t, a.ended(t), b.ended(t), "half of a transaction is lost")
}

// transferMany commits this many transfers, in existing rows.
func transferMany(t *testing.T, client *Client, many int, a, b *subject) {
	t.Helper()
	var begun atomic.Int64
	var group sync.WaitGroup
	for row := range loaded {
		group.Go(func() {
			for begun.Add(1) <= int64(many) {
				var err error
				for start := time.Now(); time.Since(start) < waitTimeout; { // the pool has broken connections
					if err = moveOne(t.Context(), client, 10+row, a, b); err == nil {
						break
					}
				}
				require.NoError(t, err)
			}
		})
	}
	group.Wait()
}

// loaded is how many rows the transfers use, from row 10 on.
const loaded = 16

// moveOne moves 1 from the second database to the first.
func moveOne(ctx context.Context, client *Client, row int, a, b *subject) error {
	return client.Do(ctx, []Database{a.Database, b.Database}, func(tx *Tx) error {
		return errors.Join(
			a.run(tx.branchIn(a.Database), fmt.Sprintf("update things set n = n + 1 where id = %d", row)),
			b.run(tx.branchIn(b.Database), fmt.Sprintf("update things set n = n - 1 where id = %d", row)))
	})
}

// allowSessions gives a PostgreSQL a larger pool. That of MariaDB has no limit.
func (s *subject) allowSessions(t *testing.T, many int32) {
	t.Helper()
	db, ok := s.Database.(*Postgres)
	if !ok {
		return
	}
	config, err := pgxpool.ParseConfig(s.server.URL())
	require.NoError(t, err)
	config.MaxConns = many
	p, err := newPool(t, config)
	require.NoError(t, err)
	s.Database = PostgreSQL(db.adapter.Num, p)
}

// ended returns the rows from 100 on, which show the outcomes.
func (s *subject) ended(t *testing.T) (ids string) {
	t.Helper()
	concat := "string_agg(id::text, ' ' order by id)"
	if s.kind == testdb.MariaDB {
		concat = "group_concat(id order by id separator ' ')"
	}
	require.Eventually(t, func() bool { // the pool has broken connections
		return s.direct.QueryRow("select "+concat+" from things where id >= 100").Scan(&ids) == nil
	}, time.Minute, time.Millisecond)
	return ids
}

// idIn returns the transaction ID in an XID, such as px1_shop_1000100100000007_3_1.
func idIn(name string) string {
	parts := strings.Split(name, "_")
	return parts[2] + "_" + parts[3]
}

// says reports whether one line has both texts.
func (l *logs) says(what, id string) bool {
	for line := range strings.Lines(l.String()) {
		if strings.Contains(line, what) && strings.Contains(line, id) {
			return true
		}
	}
	return false
}

// These tests restore, copy or lose a database while another one holds the decisions.

// TestRestoredLastResourceReportsNoFalseAbort: its backup is older than a decision, which it must
// not report as an abort.
func TestRestoredLastResourceReportsNoFalseAbort(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("copies databases: make test-all runs it")
	}
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(func(c *Config) {
				longTimeouts(c)
				c.hour = 6 * time.Second // so a minute is a tenth of a second
			}, a.Database, b.Database)
			transfer := func() (id string) {
				require.Eventually(t, func() bool { // the pool has broken connections
					tx, err := client.Begin(limited(t), a.Database, b.Database)
					if err != nil {
						return false
					}
					defer tx.Rollback()
					id = tx.ID()
					return a.run(tx.branchIn(a.Database), add) == nil &&
						b.run(tx.branchIn(b.Database), add) == nil &&
						tx.Commit(limited(t)) == nil
				}, time.Minute, 10*time.Millisecond)
				return id
			}
			before := transfer()
			require.NoError(t, b.server.Save())
			after := transfer()
			require.NoError(t, b.server.Restore())
			transfer()
			var last Database = MariaDB(2, b.direct)
			b.direct.SetMaxIdleConns(0) // they are broken
			if kind == testdb.PostgreSQL {
				last = PostgreSQL(2, pool(t, b.server))
			}
			next := c.open(nil, PostgreSQL(1, pool(t, a.server)), last)
			require.NoError(t, next.Outcome(limited(t), before))
			require.ErrorIs(t, next.Outcome(limited(t), after), ErrForgotten)
		})
	}
}

// TestGarbageCollectionDetectsCopyOfParticipant: a staging service has a copy of the first database
// and, by mistake, the real last resource. The copy has no prepared branch. Garbage collection must
// not delete decisions that the real first database needs.
func TestGarbageCollectionDetectsCopyOfParticipant(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	wrong := newSubject(t, testdb.PostgreSQL, "wrong")
	c := withoutServers(t)
	require.NoError(t, c.open(nil, wrong.Database).Close(limited(t))) // creates its tables
	defer wrong.direct.Exec("drop schema paxoscommit cascade")        //nolint:errcheck // a test
	c.crashService(t, "decided", 1, a, b)
	var name, bits string
	require.NoError(t, a.direct.QueryRow("select name, bits from paxoscommit.identity").
		Scan(&name, &bits))
	_, err := wrong.direct.Exec("update paxoscommit.identity set name = $1, bits = $2", name, bits)
	require.NoError(t, err)
	staging := c.open(func(c *Config) { c.Grace, c.hour = time.Hour, time.Millisecond },
		PostgreSQL(1, pool(t, wrong.server)), PostgreSQL(2, pool(t, b.server)))
	require.NoError(t, staging.collector.collect(limited(t), 2))
	c.open(nil, a.Database, b.Database)
	require.Equal(t, 1, settled(t, c, a, b))
}

// TestDecisionsAreRetainedForMissingParticipant: the last resource retains its decisions, and logs
// that after a week.
func TestDecisionsAreRetainedForMissingParticipant(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(longTimeouts, a.Database, b.Database)
			require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
			var log logs
			next := c.open(func(c *Config) {
				log.use(c)
				c.hour = 10 * time.Millisecond
			}, b.Database)
			require.Eventually(t, log.has("decision records retained for over a week"), time.Minute,
				10*time.Millisecond)
			isKnown, err := next.databases.decisionLog(2).HasRange(limited(t), rangeOf(client))
			require.NoError(t, err)
			require.True(t, isKnown)
		})
	}
}

// TestParticipantWithoutSchemaIsRejected: without a database ID, garbage collection could not tell
// it from another database, and would delete decisions that it needs.
func TestParticipantWithoutSchemaIsRejected(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	for _, q := range []string{"drop owned by porter", "drop role porter"} {
		_, _ = a.direct.Exec(q) // the first time there is no such role
	}
	_, err := a.direct.Exec("create role porter login")
	require.NoError(t, err)
	config := a.Database.(*Postgres).pool.Config()
	config.ConnConfig.User = "porter"
	p, err := newPool(t, config)
	require.NoError(t, err)
	c := withoutServers(t)
	_, err = Open(limited(t), Config{
		Cluster: c.name, Databases: []Database{PostgreSQL(1, p), b.Database}, Log: c.logger,
		allowUnsynced: true,
	})
	require.ErrorContains(t, err, "database 1: no schema paxoscommit")
}

// TestConnectionIsReleasedIfOutcomeExpired: the last resource does not respond, and then lacks the
// ID range. The other branch stays prepared, and its connection returns to the pool.
func TestConnectionIsReleasedIfOutcomeExpired(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	toLast, c := newTap(t, b), withoutServers(t)
	var client *Client
	client = c.open(func(config *Config) {
		longTimeouts(config)
		config.stage = func(name string) {
			switch name {
			case "decide":
				toLast.arm("commit\x00", lost)
			case "decided":
				require.NoError(t, adapterOf(b).DeleteRange(limited(t), rangeOf(client),
					func() error { return nil }))
			}
		}
	}, a.Database, b.Database)
	tx := begin(t, client, 1, 1, a, b)
	var unknown *UnknownError
	require.ErrorAs(t, tx.Commit(limited(t)), &unknown)
	_, err := b.Decision(limited(t), tx.id, true)
	require.ErrorIs(t, err, rm.ErrUnknownRange)
	require.Eventually(t, func() bool {
		return a.Database.(*Postgres).pool.Stat().AcquiredConns() == 0
	}, time.Minute, time.Millisecond)
	names, err := c.prepared(a)
	require.NoError(t, err)
	require.Len(t, names, 1)
	require.NoError(t, a.Resolve(limited(t), names[0], false))
}

// TestCommitSurvivesDeallocatedStatements: a pooler or the application deallocates a session's
// prepared statements. That aborts one transaction, and later ones do without.
func TestCommitSurvivesDeallocatedStatements(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	config := b.Database.(*Postgres).pool.Config()
	config.MaxConns = 1
	p, err := newPool(t, config)
	require.NoError(t, err)
	b.Database = PostgreSQL(2, p)
	c := withoutServers(t)
	client := c.open(longTimeouts, a.Database, b.Database)
	require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	tx := begin(t, client, 1, 1, a, b)
	require.NoError(t, b.run(tx.branchIn(b.Database), "deallocate paxoscommit"))
	require.ErrorIs(t, tx.Commit(limited(t)), ErrAborted)
	for range 2 {
		require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	}
	require.Equal(t, 3, settled(t, c, a, b))
}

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
