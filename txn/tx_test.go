package txn

import (
	"context"
	"fmt"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

// TestTransfer covers a commit, a rollback and a vote to abort.
func TestTransfer(t *testing.T) {
	t.Parallel()
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run("PostgreSQL to "+kind.String(), func(t *testing.T) {
			t.Parallel()
			transfer(t, newCluster(t), kind)
		})
		t.Run("PostgreSQL to "+kind.String()+" without servers", func(t *testing.T) {
			t.Parallel()
			transfer(t, withoutServers(t), kind)
		})
	}
}

func transfer(t *testing.T, c *cluster, kind testdb.Kind) {
	a, b := pair(t, kind)
	client, ctx := c.open(longTimeouts, a.Database, b.Database), t.Context()
	move := func() *Tx { return begin(t, client, 1, -30, a, b) }
	tx := move()
	require.NoError(t, tx.Commit(ctx))
	a.holds(t, -30)
	b.holds(t, 30)
	require.NoError(t, client.Outcome(ctx, tx.ID()))

	gone := move()
	id := gone.ID()
	gone.Rollback()
	a.holds(t, -30)
	b.holds(t, 30)
	next := move()
	require.NotEqual(t, id, next.ID(), "the service may ask for the outcome of the first one")
	next.Rollback()
	require.ErrorIs(t, client.Outcome(ctx, id), ErrAborted)

	tx = move()
	require.Error(t, b.run(tx.branchIn(b.Database), "insert into things values (1, 1)"))
	err := tx.Commit(ctx)
	require.ErrorIs(t, err, ErrAborted)
	require.ErrorContains(t, err, "database 2")
	a.holds(t, -30)
	b.holds(t, 30)
	require.ErrorIs(t, client.Outcome(ctx, tx.ID()), ErrAborted)

	for _, db := range []*subject{a, b} {
		tx, err := client.Begin(ctx, db.Database)
		require.NoError(t, err)
		require.NoError(t, db.run(tx.branchIn(db.Database), "update things set n = 1 where id = 1"))
		require.NoError(t, tx.Commit(ctx), "one database, which commits as always")
		db.holds(t, 1)

		tx, err = client.Begin(ctx, db.Database)
		require.NoError(t, err)
		require.Error(t, db.run(tx.branchIn(db.Database), "insert into things values (1, 1)"))
		err = tx.Commit(ctx)
		require.ErrorIs(t, err, ErrAborted)
		require.NotContains(t, err.Error(), "unexpected", "it says that a statement has failed")
	}
}

// TestSmallPoolsDoNotDeadlock: there are more concurrent transactions than connections.
func TestSmallPoolsDoNotDeadlock(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	for _, db := range []*subject{a, b} {
		config := db.Database.(*Postgres).pool.Config()
		config.MaxConns = 2
		small, err := pgxpool.NewWithConfig(limited(t), config)
		require.NoError(t, err)
		t.Cleanup(func() { closePool(t, small) })
		db.Database = PostgreSQL(db.Number(), small)
	}
	client := newCluster(t).open(longTimeouts, a.Database, b.Database)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var group errgroup.Group
	for range 8 {
		group.Go(func() error {
			for range 5 {
				tx, err := client.Begin(ctx, a.Database, b.Database)
				if err != nil {
					return err
				}
				defer tx.Rollback()
				for i, db := range []*subject{a, b} {
					query := fmt.Sprintf("update things set n = n + (%d) where id = 1", 1-2*i)
					if err := db.run(tx.branchIn(db.Database), query); err != nil {
						return err
					}
				}
				if err := tx.Commit(ctx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, group.Wait())
	a.holds(t, 40)
	b.holds(t, -40)
}
