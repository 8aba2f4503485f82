package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// rollBackNamed rolls back a transaction whose ID the application knows.
func rollBackNamed(t *testing.T, client *Client, databases ...Database) {
	t.Helper()
	tx, err := client.Begin(t.Context(), databases...)
	require.NoError(t, err)
	require.NotEmpty(t, tx.ID())
	tx.Rollback()
}

// TestRolledBackIDsWaitWhileServersAreDown, and each is aborted afterwards.
func TestRolledBackIDsWaitWhileServersAreDown(t *testing.T) {
	t.Parallel()
	cluster, db := newCluster(t), &quick{n: 1}
	client := cluster.open(longTimeouts, db)
	d := client.dispatcher
	count := func() (running, waiting int) {
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.txs), len(d.aborts.waiting)
	}
	cluster.stopAll()
	for range maxRunningAborts + 10 {
		rollBackNamed(t, client, db)
	}
	running, waiting := count()
	cluster.restart()
	require.Equal(t, []int{maxRunningAborts, 10}, []int{running, waiting})
	require.Eventually(t, func() bool {
		running, waiting = count()
		return running+waiting == 0
	}, waitTimeout, 10*time.Millisecond)
	d.mu.Lock()
	defer d.mu.Unlock()
	require.Zero(t, d.aborts.running+client.paxos.session.active)
}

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
