package txn

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/slowtest"
	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

// These tests show the behavior of the client from which the rules of Branch.Prepare follow.

const opensSeveralClients = "opens several clients, and waits for their recovery"

// stallingStore prepares a branch, and then waits to be told what Prepare returns.
type stallingStore struct {
	*memstore.Store
	prepared chan string
	response chan error
}

type stallingBranch struct {
	*memstore.Branch
	store stallingStore
	xid   string
}

func (s stallingStore) Begin(ctx context.Context, xid string) (stallingBranch, error) {
	b, err := s.Store.Begin(ctx, xid)
	return stallingBranch{b, s, xid}, err
}

func (b stallingBranch) Prepare(ctx context.Context) error {
	if err := b.Branch.Prepare(ctx); err != nil {
		return err
	}
	b.store.prepared <- b.xid
	select {
	case err := <-b.store.response:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// stallSale starts a sale, and returns once both databases have done all that they can without the
// store's response. respond lets its Prepare return, and returns the result of Commit.
func (s *shop) stallSale(store *memstore.Store) (xid string, respond func(error) error) {
	stalling, ctx := stallingStore{store, make(chan string, 1), make(chan error, 1)}, limited(s.t)
	kv, pg := NewResource(1, stalling), PostgreSQL(2, s.pool)
	tx, err := s.cluster.open(longTimeouts, kv, pg).Begin(ctx, kv, pg)
	require.NoError(s.t, err)
	_, err = pg.In(tx).Exec(ctx, "insert into sales values ('book')")
	require.NoError(s.t, errors.Join(err, kv.In(tx).Put("book", "sold")))
	result := make(chan error, 1)
	go func() { result <- tx.Commit(ctx) }()
	if len(s.cluster.addrs) > 0 {
		s.awaitPreparedInPostgres(1)
	}
	return wait(s.t, "the prepare", stalling.prepared), func(response error) error {
		stalling.response <- response
		return wait(s.t, "the commit", result)
	}
}

func (s *shop) awaitPreparedInPostgres(want int) {
	require.Eventually(s.t, func() bool {
		var n int
		err := s.pool.QueryRow(limited(s.t), `select count(*) from pg_prepared_xacts
			where database = current_database()`).Scan(&n)
		return err == nil && n == want
	}, waitTimeout, time.Millisecond)
}

// commitStalledSale stalls sales until another client's recovery commits one. That takes its votes
// for both branches, before the servers abort for lack of the second.
func (s *shop) commitStalledSale(store *memstore.Store) (xid string, respond func(error) error) {
	for attempt := 1; ; attempt++ {
		xid, respond = s.stallSale(store)
		recovering := s.open(store, recoversSoon)
		s.awaitPreparedInPostgres(0)
		if s.sales() == 1 {
			return xid, respond
		}
		require.ErrorIs(s.t, respond(errStoreDown), ErrAborted)
		require.NoError(s.t, recovering.Close(limited(s.t)))
		require.Less(s.t, attempt, 50, "recovery never commits")
	}
}

func TestPrepareThatExceedsGraceAndFailsCanCommit(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, opensSeveralClients)
	for name, undoes := range map[string]bool{"keeping it is atomic": false, "undoing splits": true} {
		t.Run(name, func(t *testing.T) {
			s, store := newShop(t, newCluster(t)), memstore.New()
			store.Fail("CommitPrepared", errStoreDown)
			xid, respond := s.commitStalledSale(store)
			want := "sold"
			if undoes {
				require.NoError(t, store.RollbackPrepared(t.Context(), xid))
				want = ""
			}
			store.Fail("CommitPrepared", nil)
			require.NoError(t, respond(context.DeadlineExceeded))
			require.Equal(t, want, valueIn(t, store))
		})
	}
}

func TestPrepareThatExceedsGraceAndSucceedsCanAbort(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, opensSeveralClients)
	s, store := newShop(t, withoutServers(t)), memstore.New()
	_, respond := s.stallSale(store)
	s.open(store, recoversSoon)
	require.Eventually(t, func() bool { return len(xidsIn(t, store)) == 0 },
		waitTimeout, time.Millisecond)
	require.ErrorIs(t, respond(nil), ErrAborted)
	require.Empty(t, valueIn(t, store))
	require.Zero(t, s.sales())
}

func TestRecoveryCommitsDuplicatePrepareAgain(t *testing.T) {
	slowtest.Mark(t, opensSeveralClients)
	inBothCommitModes(t, func(t *testing.T, s *shop) {
		store, ctx := memstore.New(), limited(t)
		xid, respond := s.stallSale(store)
		require.NoError(t, respond(nil))

		duplicate, err := store.Begin(ctx, xid)
		require.NoError(t, errors.Join(err, duplicate.Put("book", "sold twice"), duplicate.Prepare(ctx)))
		s.open(store, recoversSoon)
		require.Eventually(t, func() bool { return valueIn(t, store) == "sold twice" },
			waitTimeout, time.Millisecond)
	})
}

func TestXIDIsNeverReusedAfterPrepare(t *testing.T) {
	slowtest.Mark(t, "commits many transactions")
	inBothCommitModes(t, func(t *testing.T, s *shop) {
		c, ctx := s.open(memstore.New()), limited(t)
		prepared, unprepared, reuses := map[string]bool{}, map[string]bool{}, 0
		run := func(xids map[string]bool, work func(*Tx) error) error {
			return c.Do(ctx, c.both, func(tx *Tx) error {
				xid := tx.branchIn(c.kv).(*resourceBranch[*memstore.Branch]).xid
				require.NotContains(t, prepared, xid)
				if unprepared[xid] {
					reuses++
				}
				xids[xid] = true
				return work(tx)
			})
		}
		for _, vote := range []error{nil, ErrRolledBack, errStoreDown, nil} {
			c.store.Fail("Prepare", vote)
			require.ErrorIs(t, run(prepared, func(tx *Tx) error { return c.write(ctx, tx) }), vote)
			for _, result := range []error{context.Canceled, nil} { // a rollback, and a one-phase commit
				require.ErrorIs(t, run(unprepared, func(*Tx) error { return result }), result)
			}
		}
		if len(s.cluster.addrs) > 0 {
			require.Positive(t, reuses, "an XID that was not prepared is reused")
		}
	})
}

func TestRemedyForResourceWithHighestNumberWorks(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, opensSeveralClients)
	s, store, ctx := newShop(t, withoutServers(t)), memstore.New(), limited(t)
	sellWithDatabaseAs := func(number int) (err error) {
		c := &till{kv: NewResource(2, store), pg: PostgreSQL(number, s.pool)}
		c.both = []Database{c.kv, c.pg}
		config := Config{
			Cluster: s.cluster.name, Databases: c.both, Log: s.cluster.logger, allowUnsynced: true,
		}
		longTimeouts(&config)
		if c.Client, err = Open(ctx, config); err != nil {
			return err
		}
		return errors.Join(c.sell(ctx), c.Close(ctx))
	}
	require.ErrorContains(t, sellWithDatabaseAs(1), "configure yours as 64")
	err := sellWithDatabaseAs(64)
	require.ErrorContains(t, err, "update ")
	_, statement, _ := strings.Cut(err.Error(), "update ")
	_, err = s.pool.Exec(ctx, "update "+statement)
	require.NoError(t, err)
	require.NoError(t, sellWithDatabaseAs(64))
	require.Equal(t, "sold", valueIn(t, store))
	require.Equal(t, 1, s.sales())
}

// watchedStore shows the context of each Begin to a function.
type watchedStore struct {
	*memstore.Store
	onBegin func(context.Context)
}

func (s watchedStore) Begin(ctx context.Context, xid string) (*memstore.Branch, error) {
	s.onBegin(ctx)
	return s.Store.Begin(ctx, xid)
}

func TestBeginOfResourceGetsValuesOfCaller(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, "needs a database of its own")
	type key struct{}
	var got any
	s := newShop(t, withoutServers(t))
	store := watchedStore{memstore.New(), func(ctx context.Context) { got = ctx.Value(key{}) }}
	both := []Database{NewResource(1, store), PostgreSQL(2, s.pool)}
	c := s.cluster.open(longTimeouts, both...)
	tx, err := c.Begin(context.WithValue(limited(t), key{}, "token"), both...)
	require.NoError(t, err)
	defer tx.Rollback()
	require.Equal(t, "token", got)
}
