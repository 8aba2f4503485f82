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
