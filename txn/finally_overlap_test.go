package txn

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// finally registers one statement in database n, which is the request "finally".
func (l *scriptLab) finally(tx *Tx, n int) error {
	db := l.db(n)
	return tx.Finally(db, func(ctx context.Context) error { return db.send(ctx, "finally", nil) })
}

// See useBranches for the letters.
func TestFinallyOverlapsOnlyWhereThatIsSafeAndFaster(t *testing.T) {
	t.Parallel()
	const rest = "prepare 1, prepare 2; decide 3; commit prepared 1, commit prepared 2"
	runScriptLab(t, withRoundTrips(1, 2, 3), func(t *testing.T, l *scriptLab) {
		l.open()
		for _, c := range []struct {
			uses string
			in   int
			want string
		}{
			{"www", 3, "finally 3, " + rest},
			{"rwx", 3, "finally 3, " + rest},
			{"www", 2, "finally 2; " + rest},
			{"xww", 3, "finally 3; " + rest},
			{"wxw", 3, "finally 3; " + rest},
			{"r-w", 3, "finally 3; ask 1; commit 3, rollback 2; commit 1"},
		} {
			tx := l.begin()
			useBranches(tx, c.uses)
			require.NoError(t, errors.Join(l.finally(tx, c.in), tx.Commit(limited(t))))
			require.Equal(t, c.want, l.rounds(), "%+v", c)
		}
	})
}

func TestFinallyThatExceedsGraceIsRepeatedWithoutOverlap(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withRoundTrips(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(2).on("finally", takes(l.client.config.Grace, nil))
		work := func(tx *Tx) error { return l.finally(tx, 2) }
		require.NoError(t, l.client.Do(limited(t), l.all, work))
		require.Equal(t, "start 1, start 2; finally 2, prepare 1; rollback 2; rollback prepared 1; "+
			"start 1, start 2; finally 2; prepare 1; decide 2; commit prepared 1", l.rounds())

		tx := l.begin()
		require.NoError(t, l.finally(tx, 2))
		err := tx.Commit(within(t, time.Second))
		require.ErrorIs(t, err, ErrAborted)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, errFinallyTooSlow, "the caller's deadline came first")
	})
}

// When Commit returns, the locks are released, so that a retry does not wait for them.
func TestFailureInFinallyRollsBackBeforeCommitReturns(t *testing.T) {
	t.Parallel()
	for want, harm := range map[string]func(*scriptLab, *Tx) error{
		errGaveUp.Error(): func(*scriptLab, *Tx) error { return errGaveUp },
		"has used database 1": func(l *scriptLab, tx *Tx) error {
			tx.branchIn(l.db(1))
			return nil
		},
		"has used database 2": func(_ *scriptLab, tx *Tx) error {
			branchOf(tx, 2).hasRejectedCall = true
			return nil
		},
		"database 3: an earlier statement has failed": func(_ *scriptLab, tx *Tx) error {
			branchOf(tx, 3).sealErr = rm.ErrStatementFailed
			return nil
		},
		"has called Rollback": func(_ *scriptLab, tx *Tx) error { tx.Rollback(); return nil },
	} {
		for _, uses := range []string{"www", "xww"} { // with overlap and without
			runScriptLab(t, withRoundTrips(1, 2, 3), func(t *testing.T, l *scriptLab) {
				l.open()
				tx, begun := l.begin(), time.Now()
				useBranches(tx, uses)
				require.NoError(t, tx.Finally(l.db(3), func(context.Context) error { return harm(l, tx) }))
				err := tx.Commit(limited(t))
				require.ErrorIs(t, err, ErrAborted)
				require.ErrorContains(t, err, want)
				require.Less(t, time.Since(begun), 10*scriptTrip)
				for _, db := range l.dbs {
					require.Zero(t, db.activeBranches())
					require.Empty(t, db.prepared())
				}
			})
		}
	}
}

func TestFailureInFinallyWaitsOneSecondForRollback(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withRoundTrips(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("prepare", takes(2*time.Second, nil))
		l.db(2).fail("finally", errGaveUp)
		tx, begun := l.begin(), time.Now()
		require.NoError(t, l.finally(tx, 2))
		require.ErrorIs(t, tx.Commit(limited(t)), errGaveUp)
		require.Equal(t, scriptTrip+time.Second, time.Since(begun))
	})
}

// Only Do sets a lock timeout that the application has not asked for.
func TestLockTimeoutThatFinallyHidesAbortsOnlyInDo(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open(func(c *Config) { c.MaxAttempts = 1 })
		hide := func(tx *Tx) error {
			return tx.Finally(l.db(2), func(context.Context) error {
				branchOf(tx, 2).lockErr = rm.ErrLockTimeout
				return nil
			})
		}
		require.ErrorIs(t, l.client.Do(limited(t), l.all, hide), rm.ErrLockTimeout)
		tx := l.begin()
		require.NoError(t, errors.Join(hide(tx), tx.Commit(limited(t))))
	})
}

func TestCommitStatementWithFinallyMakesOutcomeUnknown(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		for n := 1; n <= 2; n++ {
			tx := l.begin()
			branchOf(tx, n).endedByStatement = true
			require.NoError(t, l.finally(tx, 2))
			err := tx.Commit(limited(t))
			require.ErrorAs(t, err, new(*UnknownError))
			require.NotErrorIs(t, err, ErrAborted)
		}
	})
}

func TestCloseReleasesConnectionOnlyAfterFinallyReturns(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("prepare", takes(time.Second, nil)) // so that no operation waits for the function
		l.db(2).on("finally", takes(2*time.Second, nil))
		tx, result := l.begin(), make(chan error, 1)
		require.NoError(t, l.finally(tx, 2))
		go func() { result <- tx.Commit(limited(t)) }()
		synctest.Wait()
		require.Error(t, l.client.Close(within(t, time.Second/2)))
		require.Equal(t, 1, l.db(2).activeBranches())
		require.ErrorIs(t, <-result, ErrClosed)
		wait(t, "the cleanup in the background", l.client.released)
		synctest.Wait()
		require.Zero(t, l.db(2).activeBranches())
	})
}
