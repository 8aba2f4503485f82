package txn

import (
	"context"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
)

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
