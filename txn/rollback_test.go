package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// TestRollbacksDoNotStallRecoveryConnection: they come faster than their abort records can be
// written.
func TestRollbacksDoNotStallRecoveryConnection(t *testing.T) {
	for _, first := range []int{0, 1} { // with two participants, and with one
		runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
			client, ctx := l.open(), context.Background()
			var id string
			for range 10 * maxAbortRecords {
				tx, err := client.Begin(ctx, client.config.Databases[first:]...)
				require.NoError(t, err)
				id = tx.ID()
				tx.Rollback()
			}
			begun := time.Now()
			client.lastResource.allocatorFor(core.SetOf(2)).isUnknown.Store(true)
			_, err := client.dispatcher.nextID(ctx, core.SetOf(2))
			require.NoError(t, err)
			require.Less(t, time.Since(begun), 2*maxAbortRecords*labDelay)
			require.ErrorIs(t, client.Outcome(ctx, id), ErrAborted)
		})
	}
}
