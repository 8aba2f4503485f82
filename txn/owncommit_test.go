package txn

import (
	"context"
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestStatementAfterOwnRollbackIsRejected: after a BEGIN the branch would commit without its
// earlier work, and any other statement would autocommit.
func TestStatementAfterOwnRollbackIsRejected(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, lastResource), limited(t)
		err := d.Do(ctx, d.both, func(tx *Tx) error {
			require.NoError(t, d.b.change(ctx, tx, 1, -1))
			require.NoError(t, d.a.change(ctx, tx, 1, 1))
			require.NoError(t, d.a.exec(ctx, tx, "rollback"))
			require.ErrorIs(t, d.a.change(ctx, tx, 2, 5), rm.ErrEndedByStatement)
			require.ErrorIs(t, d.a.exec(ctx, tx, "begin"), rm.ErrEndedByStatement)
			return nil
		})
		require.ErrorAs(t, err, new(*UnknownError))
		d.holds(t, 0, 0)
	})
}

func TestOwnCommitIsNoAbortAfterContextEnds(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d := newDuo(t, driver, lastResource)
		for i, result := range []error{nil, errGaveUp} {
			ctx, cancel := context.WithCancel(limited(t))
			err := d.Do(ctx, d.both, func(tx *Tx) error {
				defer cancel()
				require.NoError(t, d.a.change(ctx, tx, 1, 1))
				require.NoError(t, d.a.exec(ctx, tx, "commit"))
				return result
			})
			require.ErrorAs(t, err, new(*UnknownError))
			d.holds(t, i+1, 0)
		}
	})
}
