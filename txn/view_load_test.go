package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// These tests check that readers do not hurt writers.

// The reader stops with the gates locked, and goes on only after a writer has committed.
func TestPausedViewLetsWritersCommit(t *testing.T) {
	skipShort(t)
	forViewDrivers(t, viewDialects, func(t *testing.T, l *viewLab) {
		writer, reader := l.open(), l.open()
		require.NoError(t, writer.transfer(0, 1, 2))
		reader.between(1, 2, func() {
			begun := time.Now()
			assert.NoError(t, writer.transfer(0, 1, 2))
			t.Log("the commit took", time.Since(begun))
			assert.Less(t, time.Since(begun), 8*time.Second, "only the limit of the turn has ended it")
		})
		require.Equal(t, [2]int{-2, 2}, reader.view(1, 2))
	})
}

// requireSometimes checks a claim about the pause, which is best effort (V9): on a busy machine a
// reader can lose its turn. It passes if one of a few rounds reports true.
func requireSometimes(t *testing.T, claim string, round func() bool) {
	t.Helper()
	for range 5 {
		if round() {
			return
		}
	}
	require.Fail(t, "no round has shown that "+claim)
}

func TestViewPauseIsClusterWide(t *testing.T) {
	skipShort(t)
	forViewDrivers(t, viewDialects, func(t *testing.T, l *viewLab) {
		first, second := l.open(), l.open()
		const locked = 100 * time.Millisecond
		requireSometimes(t, "the second client waits for the pause", func() bool {
			ctx, cancel := context.WithCancel(limited(t))
			pauseEnd := make(chan time.Time, 1)
			first.at("locked", func() {
				cancel() // a caller that gives up must not skip the pause
				time.Sleep(locked)
				pauseEnd <- time.Now().Add(4 * locked)
			})
			_, err := first.sums(ctx, first.View, 1, 2)
			require.ErrorIs(t, err, context.Canceled)
			second.view(1, 2)
			return time.Now().After(wait(t, "the first cut", pauseEnd))
		})
	})
}

// The limit for a silent reader is short only while the gate is locked, or the pause would end with
// the reader's session.
func TestViewTurnOutlastsGateLimit(t *testing.T) {
	skipShort(t)
	forViewDrivers(t, viewDialects, func(t *testing.T, l *viewLab) {
		db, ctx := l.open(1).dbs[1].manager().(cut.Database), limited(t)
		requireSometimes(t, "the session survives the pause", func() bool {
			gate, err := db.TakeTurn(ctx, cut.Attempt{Cluster: "view", Token: rand.Int64()})
			if err != nil {
				return false
			}
			defer gate.Release(ctx)
			err = errors.Join(gate.Lock(ctx), gate.Unlock(ctx))
			time.Sleep(2 * cut.GateLimit)
			_, late := gate.Prepared(ctx)
			return err == nil && late == nil
		})
	})
}

// Garbage collection holds the recovery connection of one database while it waits for another.
func TestViewDoesNotNeedRecoveryConnection(t *testing.T) {
	t.Parallel()
	skipShort(t)
	c := newViewLab(t, "pgx", "pgx").open()
	viewInside := func(*catalog.Catalog) error {
		c.view(1, 2)
		return errGaveUp
	}
	for _, db := range c.list() {
		require.ErrorIs(t, db.manager().(rm.Catalog).Register(limited(t), "view", viewInside), errGaveUp)
	}
}

func TestViewsShareSmallPoolerWithWriters(t *testing.T) {
	t.Parallel()
	skipShort(t)
	l := newViewLab(t, "pgxpool", "pgxpool")
	pooled, _ := startPgBouncer(t, l.servers[2], "default_pool_size = 6")
	l.urls[2] = pooled.Config().ConnString()
	writer, reader := l.open(), l.open()
	repeat(t, writer.writers(viewRows)...)
	var views sync.WaitGroup
	for range 16 {
		views.Go(func() {
			sums, err := reader.sums(limited(t), reader.View, 1, 2)
			assert.NoError(t, err)
			assert.Zero(t, sums[0]+sums[1], "fractured read")
		})
	}
	views.Wait()
}

// A dump that has read the decision log keeps the gate from locking, and a waiting LOCK TABLES
// delays all commits.
func TestViewsLeaveWritersTimeWhileDumpBlocksGate(t *testing.T) {
	t.Parallel()
	skipShort(t)
	l := newViewLab(t, "pgxpool", "mysql")
	writer := l.open()
	require.NoError(t, writer.transfer(0, 1, 2))
	dump, err := l.admins[2].Begin()
	require.NoError(t, err)
	defer dump.Rollback()
	_, err = dump.Exec("select count(*) from paxoscommit.decision")
	require.NoError(t, err)
	repeat(t, func() error {
		time.Sleep(10 * time.Millisecond)
		return writer.transfer(0, 1, 2)
	})
	requireSometimes(t, "one wait of a second earns writers four", func() bool {
		readers := []*viewClient{l.open(), l.open(), l.open()}
		var views sync.WaitGroup
		ctx := within(t, 4*time.Second)
		for _, r := range readers {
			views.Go(func() {
				_, err := r.sums(ctx, r.View, 1, 2)
				assert.ErrorIs(t, err, context.DeadlineExceeded)
			})
		}
		views.Wait()
		waits := 0
		for _, r := range readers {
			waits += r.passed("ready")
			r.cuts.Close()
		}
		return waits == 1
	})
}

func TestCloseEndsCut(t *testing.T) {
	t.Parallel()
	skipShort(t)
	l := newViewLab(t, "pgxpool", "mysql")
	c, closed := l.open(), make(chan error, 1)
	c.at("locked", func() {
		go func() { closed <- c.Close(limited(t)) }()
		_, err := c.cuts.Take(limited(t), core.SetOf(1, 2)) // returns when Close reaches the reader
		assert.ErrorIs(t, err, cut.ErrClosed)
		assert.ErrorIs(t, c.Close(within(t, 300*time.Millisecond)), context.DeadlineExceeded,
			"Close has not waited for the cut")
	})
	_, err := c.sums(limited(t), c.View, 1, 2)
	require.True(t, err == nil || errors.Is(err, ErrClosed), "%v", err)
	require.NoError(t, wait(t, "Close", closed))
	require.ErrorIs(t, c.viewError(), ErrClosed)
	require.Eventually(t, func() bool {
		return c.inUse()+c.pools[2].(*sql.DB).Stats().InUse == 0
	}, waitTimeout, time.Millisecond)
	require.NoError(t, l.open().transfer(0, 1, 2))
}

func TestCanceledViewsLeaveConnectionsAsTheyWere(t *testing.T) {
	t.Parallel()
	skipShort(t)
	l := newViewLab(t, "postgres", "mysql")
	l.urls[2] += "&wait_timeout=777&lock_wait_timeout=77&autocommit=0"
	settings := "select concat_ws(' ', @@wait_timeout, @@lock_wait_timeout, @@autocommit + 0"
	want := "777 77 0"
	if l.isMariaDB(2) {
		l.urls[2] += "&idle_transaction_timeout=78"
		settings, want = settings+", @@idle_transaction_timeout", want+" 78"
	}
	writer, reader := l.open(), l.open()
	stop := repeat(t, writer.writers(2)...)
	for range 60 {
		sums, err := reader.sums(within(t, rand.N(60*time.Millisecond)), reader.View, 1, 2)
		require.True(t, err != nil || sums[0]+sums[1] == 0, "fractured read")
	}
	stop()
	reader.view(1, 2)
	require.Eventually(t, func() bool { return reader.inUse() == 0 }, waitTimeout, time.Millisecond)
	pool := reader.pools[2].(*sql.DB)
	require.NotZero(t, pool.Stats().Idle)
	for range pool.Stats().Idle {
		conn, err := pool.Conn(limited(t))
		require.NoError(t, err)
		defer conn.Close()
		var got string
		require.NoError(t, conn.QueryRowContext(limited(t), settings+")").Scan(&got))
		require.Equal(t, want, got)
		_, err = conn.ExecContext(limited(t), "update money set n = 0 where id = 7")
		require.NoError(t, err, "the connection is still read-only, or has locked tables")
		_, err = conn.ExecContext(limited(t), "rollback")
		require.NoError(t, err)
	}
}

// A hundred services leave about 144,000 marker rows in a day.
func TestViewReadsFewMarkerRows(t *testing.T) {
	skipShort(t)
	forViewDrivers(t, viewDialects, func(t *testing.T, l *viewLab) {
		c, ctx := l.open(), limited(t)
		digits := "(select 0 d union select 1 union select 2 union select 3 union select 4 union " +
			"select 5 union select 6 union select 7 union select 8 union select 9)"
		l.admin(1, fmt.Sprintf("insert into paxoscommit.source (id, cluster, members) "+
			"select -1 - a.d - 10 * b.d - 100 * c.d - 1000 * e.d, 'view', '2= ' "+
			"from %[1]s a, %[1]s b, %[1]s c, %[1]s e", digits))
		require.NoError(t, c.View(ctx, c.list(1), func(tx *Tx) (err error) {
			rows := 0
			if l.drivers[1] == "mysql" {
				var name string
				err = c.std(tx, 1).QueryRowContext(ctx, "show session status like 'Handler_read_next'").
					Scan(&name, &rows)
				scanned := 0
				err = errors.Join(err, c.std(tx, 1).QueryRowContext(ctx,
					"show session status like 'Handler_read_rnd_next'").Scan(&name, &scanned))
				rows += scanned
			} else {
				rows, err = c.number(ctx, tx, 1, "select sum(pg_stat_get_xact_tuples_returned(oid))::int "+
					"from pg_class where relnamespace = 'paxoscommit'::regnamespace")
			}
			assert.Less(t, rows, 3000)
			return err
		}))
	})
}

func TestViewNeedsOnlyPublishedGrants(t *testing.T) {
	skipShort(t)
	forViewDrivers(t, viewDialects, func(t *testing.T, l *viewLab) {
		file, admin := "schema/postgresql.sql", "postgres@"
		l.admin(2, "create user app", "grant select on money to app")
		if l.drivers[2] == "mysql" {
			file, admin = "schema/mysql.sql", "root@"
			if !l.isMariaDB(2) {
				l.admin(2, "grant xa_recover_admin on *.* to app")
			}
		}
		script, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, l.servers[2].RunScript(script))
		l.urls[2] = strings.Replace(l.urls[2], admin, "app@", 1)
		require.Equal(t, [2]int{0, 0}, l.open().view(1, 2))
		if l.drivers[2] == "mysql" {
			l.admin(2, "revoke lock tables on paxoscommit.* from app")
			require.ErrorContains(t, l.open().viewError(), "grant lock tables on paxoscommit.*")
		}
	})
}

// BenchmarkViewWriters compares the throughput of 8 writers beside readers with that of the same
// writers alone. One iteration is a round in which the three loads take turns.
func BenchmarkViewWriters(b *testing.B) {
	for _, lastResource := range []string{"pgxpool", "mysql"} {
		b.Run(lastResource, func(b *testing.B) {
			l := newViewLab(b, "pgxpool")
			kind := map[string]testdb.Kind{"pgxpool": testdb.PostgreSQL, "mysql": testdb.MariaDB}
			l.add(2, lastResource, database(b, kind[lastResource], "bench2"))
			benchmarkViewWriters(b, l)
		})
	}
}

func benchmarkViewWriters(b *testing.B, l *viewLab) {
	writer := l.open()
	var readers []*viewClient
	for range 16 {
		readers = append(readers, l.open())
		readers[len(readers)-1].view(1, 2)
	}
	loads := []struct {
		name           string
		readers        []*viewClient
		interval       time.Duration
		commits, views []float64 // a second, by round
	}{
		{name: "alone"},
		{name: "paced", readers: readers[:1], interval: 100 * time.Millisecond},
		{name: "16-services", readers: readers},
	}
	viewTurn(b, writer, nil, 0)
	for round := 0; b.Loop(); round++ {
		for i := range loads {
			load := &loads[(i+round)%len(loads)]
			commits, views := viewTurn(b, writer, load.readers, load.interval)
			load.commits, load.views = append(load.commits, commits), append(load.views, views)
		}
	}
	middle := func(x []float64) float64 { return slices.Sorted(slices.Values(x))[len(x)/2] }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(middle(loads[0].commits), "alone-commits/s")
	for _, load := range loads[1:] {
		for round := range load.commits {
			load.commits[round] /= loads[0].commits[round]
		}
		b.ReportMetric(middle(load.commits), load.name+"-ratio")
		b.ReportMetric(middle(load.views), load.name+"-views/s")
	}
}

// viewTurn runs the writers and readers for a second, and returns commits and Views a second.
func viewTurn(
	b *testing.B, writer *viewClient, readers []*viewClient, interval time.Duration,
) (commits, views float64) {
	var committed, viewed atomic.Int64
	var loops []func() error
	for _, write := range writer.writers(viewRows) {
		loops = append(loops, func() error { defer committed.Add(1); return write() })
	}
	ctx, cancel := context.WithCancel(context.Background())
	begun := time.Now()
	for _, r := range readers {
		next := begun
		loops = append(loops, func() error {
			time.Sleep(time.Until(next))
			next = next.Add(interval)
			switch sums, err := r.sums(ctx, r.View, 1, 2); {
			case ctx.Err() != nil:
				time.Sleep(time.Millisecond)
			case err != nil:
				return err
			case sums[0]+sums[1] != 0:
				return errors.New("fractured read")
			default:
				viewed.Add(1)
			}
			return nil
		})
	}
	stop := repeat(b, loops...)
	time.Sleep(time.Second)
	seconds := time.Since(begun).Seconds()
	commits, views = float64(committed.Load())/seconds, float64(viewed.Load())/seconds
	cancel()
	stop()
	return commits, views
}

func TestViewsThatFillPoolBlockNeitherWritersNorOtherClients(t *testing.T) {
	t.Parallel()
	l := newViewLab(t, "pgxpool", "pgx")
	other := l.open()
	l.urls[1] += "&pool_max_conns=3"
	c, ctx := l.open(), limited(t)
	var third sync.WaitGroup
	require.NoError(t, c.View(ctx, c.list(), func(*Tx) error {
		return c.View(ctx, c.list(), func(*Tx) error {
			busy := make(chan struct{})
			c.at("busy", func() { close(busy) })
			third.Go(func() { assert.NoError(t, c.View(ctx, c.list(), func(*Tx) error { return nil })) })
			wait(t, "the third View to find the pool full", busy)
			other.view(1, 2)
			return c.transfer(0, 1, 2)
		})
	}))
	third.Wait()
}
