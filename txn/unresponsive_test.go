package txn

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestCallerCannotKeepSilentRecoveryConnection, however far away its deadline is.
func TestCallerCannotKeepSilentRecoveryConnection(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client, ctx := l.open(), within(t, time.Hour)
		l.db(2).on("AddRange", onCall(1, hangs))
		tx, err := client.Begin(ctx, l.all...)
		require.NoError(t, err)
		id := tx.ID()
		require.NoError(t, tx.Commit(ctx))
		l.requireTimeouts(1)

		l.sleep(time.Second)
		l.reset()
		l.db(2).on("Decision", onCall(1, hangs))
		require.NoError(t, client.Outcome(ctx, id))
		l.requireTimeouts(1)
	})
}

// TestOpenWithShortDeadlineSkipsSilentDatabase: the deadline comes before Config.AnswerTime.
func TestOpenWithShortDeadlineSkipsSilentDatabase(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).on("Check", onCall(1, hangs))
		require.NoError(t, l.openWithin(3*time.Second))
		require.ErrorIs(t, l.client.DatabaseStats()[0].Err, context.DeadlineExceeded)
		l.sleep(2 * time.Second)
		require.NoError(t, l.client.DatabaseStats()[0].Err)
	})
}

// requireTimeouts checks that this many requests have timed out, one after the other, since reset.
func (l *scriptLab) requireTimeouts(n int) {
	l.t.Helper()
	require.Equal(l.t, n, int(l.elapsed()/l.client.config.AnswerTime))
}
