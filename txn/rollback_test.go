package txn

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// An ID that the application knows, or that a database may still use, must never commit later.
func TestRollbackAbortsIDUnlessItIsUnused(t *testing.T) {
	t.Parallel()
	for _, isKnown := range []bool{false, true} {
		for _, rollbackErr := range []error{nil, errStoreDown} {
			runScriptLab(t, withRoundTrips(1, 2, 3), func(t *testing.T, l *scriptLab) {
				l.open()
				l.db(2).fail("rollback", rollbackErr)
				tx := l.begin()
				id, want := tx.id, core.NoValue
				if isKnown {
					tx.ID()
				}
				if tx.Rollback(); isKnown || rollbackErr != nil {
					want = core.Aborted
				}
				require.NoError(t, l.client.Close(limited(t)))
				require.Equal(t, want, l.db(3).decision(id))
				require.Equal(t, "rollback 1, rollback 2, rollback 3", l.rounds())
			})
		}
	}
}

func TestCanceledCommitFreesItsID(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("rollback", takes(scriptTrip, nil))
		tx := l.begin(1, 2)
		id := tx.id
		require.ErrorIs(t, tx.Commit(within(t, 0)), ErrAborted)
		require.Equal(t, id, l.begin(1, 2).id)
	})
}

// TestLeakedTransactionIsRolledBack: it is logged, and its ID is reused. A Tx that is still
// referenced, or has ended, is left alone.
func TestLeakedTransactionIsRolledBack(t *testing.T) {
	t.Parallel()
	a, b, said := &quick{n: 1}, &quick{n: 2}, &logs{}
	client := newCluster(t).open(func(c *Config) {
		longTimeouts(c)
		said.use(c)
	}, a, b)
	held, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	forget := func() string {
		ended, err := client.Begin(t.Context(), a, b)
		require.NoError(t, err)
		require.NoError(t, ended.Commit(t.Context()))
		tx, err := client.Begin(t.Context(), a, b)
		require.NoError(t, err)
		return link.ID(tx.id, tx.participants)
	}
	id := forget()
	require.Eventually(t, func() bool {
		runtime.GC()
		return a.open.Load() == 1 && b.open.Load() == 1
	}, time.Minute, time.Millisecond)
	require.Contains(t, said.String(), "neither Commit nor Rollback was called")
	require.Contains(t, said.String(), id)
	require.Contains(t, said.String(), "dispatch_test.go:")
	require.NoError(t, held.Commit(t.Context()))
	require.Eventually(t, func() bool {
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		return len(client.paxos.unused) == 1
	}, time.Minute, time.Millisecond)
	next, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	defer next.Rollback()
	require.Equal(t, id, next.ID())
	runtime.GC()
	require.Equal(t, 1, strings.Count(said.String(), "neither"))
}

// TestEndedTransactionIsFreed, although the function of its Finally refers to it.
func TestEndedTransactionIsFreed(t *testing.T) {
	t.Parallel()
	d, ctx := newDuo(t, "pgxpool", lastResource), limited(t)
	for name, end := range map[string]func(*Tx){
		"Commit": func(tx *Tx) { require.NoError(t, tx.Commit(ctx)) }, "Rollback": (*Tx).Rollback,
	} {
		tx, err := d.Begin(ctx, d.both...)
		require.NoError(t, err)
		require.NoError(t, tx.Finally(d.a.Database, func(context.Context) error {
			return d.a.change(ctx, tx, 1, 1) // pgx keeps its latest context, and Finally's has the Tx
		}))
		end(tx)
		branch := weak.Make(tx.branches[1])
		require.Eventually(t, func() bool {
			runtime.GC()
			return branch.Value() == nil
		}, time.Minute, 10*time.Millisecond, name)
	}
}
