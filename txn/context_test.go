package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

// addSale is a repository method.
func (c *till) addSale(ctx context.Context) error {
	return c.Run(ctx, []Database{c.pg}, func(ctx context.Context, tx *Tx) error {
		_, err := c.pg.In(tx).Exec(ctx, "insert into sales values ('book')")
		return err
	})
}

// leakRun starts a Run that lasts until the test ends.
func (c *till) leakRun(ctx context.Context) error {
	started := make(chan struct{})
	go c.Run(ctx, []Database{c.pg}, func(context.Context, *Tx) error { //nolint:errcheck // leaked
		close(started)
		<-c.t.Context().Done()
		return nil
	})
	wait(c.t, "the nested call", started)
	return nil
}

func TestNestedRunJoinsOuterTransaction(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutServers(t))
	c, ctx := s.open(memstore.New()), limited(t)
	_, ok := FromContext(ctx)
	require.False(t, ok)
	require.NoError(t, c.addSale(ctx))
	require.Equal(t, 1, s.sales(), "alone it commits")

	attempts, late := 0, ctx
	require.NoError(t, c.Run(ctx, c.both, func(ctx context.Context, tx *Tx) error {
		carried, _ := FromContext(ctx)
		require.Same(t, tx, carried)
		require.NoError(t, c.addSale(ctx))
		require.Equal(t, 1, s.sales(), "nested it does not")
		if late, attempts = ctx, attempts+1; attempts < 3 {
			return c.Run(ctx, []Database{c.pg}, func(ctx context.Context, tx *Tx) error {
				_, err := c.pg.In(tx).Exec(ctx, serializationFailure)
				return err
			})
		}
		return tx.Finally(c.pg, c.addSale)
	}))
	require.Equal(t, 3, attempts)
	require.Equal(t, 3, s.sales())

	require.ErrorIs(t, c.addSale(late), errScopeClosed)
	tx, ok := FromContext(late)
	require.True(t, ok)
	_, err := c.pg.In(tx).Exec(ctx, "insert into sales values ('late')")
	require.Error(t, err)
	require.Equal(t, 3, s.sales())
}

func TestFailedNestedRunAbortsEvenIfIgnored(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutServers(t))
	c, other := s.open(memstore.New()), s.cluster.open(longTimeouts, PostgreSQL(2, s.pool))
	succeed := func(context.Context, *Tx) error { return nil }
	onlyPG := []Database{c.pg}
	for want, nested := range map[string]func(ctx context.Context){
		"sold out": func(ctx context.Context) {
			_ = c.Run(ctx, onlyPG, func(context.Context, *Tx) error { return errors.New("sold out") })
		},
		"did not return": func(ctx context.Context) {
			require.Panics(t, func() {
				_ = c.Run(ctx, onlyPG, func(context.Context, *Tx) error { panic("bug") })
			})
		},
		"database 1 is not part": func(ctx context.Context) { _ = c.Run(ctx, c.both, succeed) },
		"isolation level": func(ctx context.Context) {
			_ = c.Run(ctx, []Database{Isolated(c.pg, sql.LevelSerializable)}, succeed)
		},
		"another client": func(ctx context.Context) { _ = other.Run(ctx, onlyPG, succeed) },
		"still running":  func(ctx context.Context) { _ = c.leakRun(ctx) },
	} {
		err := c.Run(limited(t), onlyPG, func(ctx context.Context, _ *Tx) error {
			require.NoError(t, c.addSale(ctx))
			nested(ctx)
			return nil
		})
		require.ErrorIs(t, err, ErrAborted, want)
		require.ErrorContains(t, err, want)
		require.Zero(t, s.sales())
	}
}

func TestRunInFinallyJoinsItsTransaction(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutServers(t))
	c, ctx := s.open(memstore.New()), limited(t)
	sellAnd := func(ctx context.Context, then func(context.Context) error) error {
		return c.Do(ctx, []Database{c.pg}, func(tx *Tx) error {
			return tx.Finally(c.pg, func(ctx context.Context) error {
				return errors.Join(c.addSale(ctx), then(ctx))
			})
		})
	}
	require.ErrorIs(t, sellAnd(ctx, func(context.Context) error { return errStoreDown }), ErrAborted)
	require.Zero(t, s.sales())
	require.ErrorIs(t, sellAnd(ctx, c.leakRun), errNestedOutlives)
	require.Zero(t, s.sales())

	require.ErrorIs(t, c.Run(ctx, []Database{c.pg}, func(ctx context.Context, _ *Tx) error {
		require.NoError(t, sellAnd(ctx, c.addSale))
		return errStoreDown
	}), errStoreDown)
	require.Equal(t, 2, s.sales(), "they belong to the inner Do, and not to the outer Run")
}

func TestNestedRunAcceptsOuterIsolationLevel(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutServers(t))
	c := s.open(memstore.New())
	serializable := func() []Database { return []Database{Isolated(c.pg, sql.LevelSerializable)} }
	require.NoError(t, c.Run(limited(t), serializable(), func(ctx context.Context, _ *Tx) error {
		return c.Run(ctx, serializable(), func(ctx context.Context, _ *Tx) error {
			return c.addSale(ctx)
		})
	}))
	require.Equal(t, 1, s.sales())
}

func TestNestedDoCommitsInEachOfMaxAttempts(t *testing.T) {
	t.Parallel()
	s, total := newShop(t, withoutServers(t)), 0
	for _, attempts := range []int{1, 3} {
		c := s.open(memstore.New(), func(c *Config) { c.MaxAttempts = attempts })
		err := c.Run(limited(t), c.both, func(ctx context.Context, tx *Tx) error {
			require.NoError(t, c.sell(ctx))
			_, err := c.pg.In(tx).Exec(ctx, serializationFailure)
			return err
		})
		require.ErrorContains(t, err, fmt.Sprintf("attempt %d", attempts))
		total += attempts
		require.Equal(t, total, s.sales())
	}
}

func TestLockTimeoutFollowsMaxAttempts(t *testing.T) {
	c := Config{LockTimeout: time.Second, random: func(time.Duration) time.Duration { return 0 }}
	for _, row := range []struct {
		max, attempt int
		want         time.Duration
	}{
		{1, 1, time.Second}, // without a timeout, a deadlock across databases would never end
		{3, 2, 2 * time.Second},
		{2, 2, 2 * time.Second}, // two transactions are easily in their second attempts together
		{10, 10, 0},
		{11, 10, 512 * time.Second},
		{1000, 999, maxLockTimeout},
	} {
		c.MaxAttempts = row.max
		require.Equal(t, row.want, c.lockTimeoutOf(row.attempt, row.attempt-1), "%+v", row)
	}
}
