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

// finally registers one statement in database n, which is the request "finally n".
func (l *scriptedLab) finally(tx *Tx, n int) error {
	return tx.Finally(l.db[n], func(ctx context.Context) error { return l.send(ctx, "finally", n) })
}

// See scriptedLab.use for the letters.
func TestFinallyOverlapsOnlyWhereThatIsSafeAndFaster(t *testing.T) {
	t.Parallel()
	const rest = "prepare 1, prepare 2; decide 3; commit prepared 1, commit prepared 2"
	withScripted(t, []int{1, 2, 3}, func(t *testing.T, l *scriptedLab) {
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
			l.use(tx, c.uses)
			require.NoError(t, errors.Join(l.finally(tx, c.in), tx.Commit(limited(t))))
			require.Equal(t, c.want, l.rounds(), "%+v", c)
		}
	})
}

func TestFinallyThatExceedsGraceIsRepeatedWithoutOverlap(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.delay("finally 2", l.Client.config.Grace)
		require.NoError(t, l.Do(limited(t), l.all, func(tx *Tx) error { return l.finally(tx, 2) }))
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
	for want, harm := range map[string]func(*scriptedLab, *Tx) error{
		errGaveUp.Error(): func(*scriptedLab, *Tx) error { return errGaveUp },
		"has used database 1": func(l *scriptedLab, tx *Tx) error {
			tx.branchIn(l.db[1])
			return nil
		},
		"has used database 2": func(l *scriptedLab, tx *Tx) error {
			l.in(tx, 2).hasRejectedCall = true
			return nil
		},
		"database 3: an earlier statement has failed": func(l *scriptedLab, tx *Tx) error {
			l.in(tx, 3).sealErr = rm.ErrStatementFailed
			return nil
		},
		"has called Rollback": func(_ *scriptedLab, tx *Tx) error { tx.Rollback(); return nil },
	} {
		for _, uses := range []string{"www", "xww"} { // with overlap and without
			withScripted(t, []int{1, 2, 3}, func(t *testing.T, l *scriptedLab) {
				l.open()
				tx, begun := l.begin(), time.Now()
				l.use(tx, uses)
				require.NoError(t, tx.Finally(l.db[3], func(context.Context) error { return harm(l, tx) }))
				err := tx.Commit(limited(t))
				require.ErrorIs(t, err, ErrAborted)
				require.ErrorContains(t, err, want)
				require.Less(t, time.Since(begun), 10*scriptedTrip)
				for _, db := range l.db {
					require.Zero(t, db.store.OpenBranches())
					require.Empty(t, xidsIn(t, db.store))
				}
			})
		}
	}
}

func TestFailureInFinallyWaitsOneSecondForRollback(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.delay("prepare 1", 2*time.Second)
		l.fail("finally 2", errGaveUp)
		tx, begun := l.begin(), time.Now()
		require.NoError(t, l.finally(tx, 2))
		require.ErrorIs(t, tx.Commit(limited(t)), errGaveUp)
		require.Equal(t, scriptedTrip+time.Second, time.Since(begun))
	})
}

// Only Do sets a lock timeout that the application has not asked for.
func TestLockTimeoutThatFinallyHidesAbortsOnlyInDo(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open(func(c *Config) { c.MaxAttempts = 1 })
		hide := func(tx *Tx) error {
			return tx.Finally(l.db[2], func(context.Context) error {
				l.in(tx, 2).lockErr = rm.ErrLockTimeout
				return nil
			})
		}
		require.ErrorIs(t, l.Do(limited(t), l.all, hide), rm.ErrLockTimeout)
		tx := l.begin()
		require.NoError(t, errors.Join(hide(tx), tx.Commit(limited(t))))
	})
}

func TestCommitStatementWithFinallyMakesOutcomeUnknown(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open()
		for n := range l.db {
			tx := l.begin()
			l.in(tx, n).endedByStatement = true
			require.NoError(t, l.finally(tx, 2))
			err := tx.Commit(limited(t))
			require.ErrorAs(t, err, new(*UnknownError))
			require.NotErrorIs(t, err, ErrAborted)
		}
	})
}

func TestCloseReleasesConnectionOnlyAfterFinallyReturns(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.delay("prepare 1", time.Second) // so that no operation waits for the function
		l.delay("finally 2", 2*time.Second)
		tx, result := l.begin(), make(chan error, 1)
		require.NoError(t, l.finally(tx, 2))
		go func() { result <- tx.Commit(limited(t)) }()
		synctest.Wait()
		require.Error(t, l.Close(within(t, time.Second/2)))
		require.Equal(t, 1, l.db[2].store.OpenBranches())
		require.ErrorIs(t, <-result, ErrClosed)
		wait(t, "the cleanup in the background", l.released)
		synctest.Wait()
		require.Zero(t, l.db[2].store.OpenBranches())
	})
}
