package txn

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestCommitRetriesPhaseTwoUntilItIsApplied: the outage is too short for recovery to step in.
func TestCommitRetriesPhaseTwoUntilItIsApplied(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		tx, begun := l.begin(), time.Now()
		l.db(1).fail("commit prepared", errScriptDown)
		defer time.AfterFunc(time.Second, func() { l.db(1).fail("commit prepared", nil) }).Stop()
		require.NoError(t, tx.Commit(limited(t)))
		require.Equal(t, core.Committed, l.db(1).state(scriptTxOf(tx)))
		require.Less(t, time.Since(begun), 2*time.Second)
	})
}

// TestHungDatabaseDoesNotDelayRetryInAnother: database 2 is back long before recovery steps in.
func TestHungDatabaseDoesNotDelayRetryInAnother(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2, 3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("commit prepared", hangs)
		l.db(2).fail("commit prepared", errScriptDown)
		x, commit := l.commit(1, 2, 3)
		l.sleep(time.Second)
		l.db(2).fail("commit prepared", nil)
		l.sleep(time.Second)
		require.Equal(t, core.Committed, l.db(2).state(x))
		require.Equal(t, 1, l.db(1).count("commit prepared"))
		l.db(1).on("commit prepared", nil)
		l.sleep(l.client.config.AnswerTime)
		require.NoError(t, commit.result())
	})
}

// TestCommitIsUnknownAtOnceIfLastResourceHasLostRange: the response to the commit is lost, and an
// older copy of the last resource takes over.
func TestCommitIsUnknownAtOnceIfLastResourceHasLostRange(t *testing.T) {
	runScriptLab(t, withRoundTrips(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		tx := l.begin()
		l.db(2).fail("decide", errScriptDown)
		l.db(2).fail("Decision", rm.ErrUnknownRange)
		require.ErrorIs(t, tx.Commit(limited(t)), errNoOutcome)
		require.Equal(t, "prepare 1; decide 2", l.rounds())
		require.Equal(t, core.Prepared, l.db(1).state(scriptTxOf(tx)))
	})
}

// TestAbortIsRecordedOnce: with the record, Outcome need not wait for Config.Grace.
func TestAbortIsRecordedOnce(t *testing.T) {
	for name, abort := range map[string]func(*scriptLab) *Tx{
		"failed prepare": func(l *scriptLab) *Tx {
			l.db(1).fail("prepare", rm.RolledBack(errScript))
			tx := l.begin(1, 2)
			require.ErrorIs(l.t, tx.Commit(limited(l.t)), ErrAborted)
			return tx
		},
		"rollback": func(l *scriptLab) *Tx {
			tx := l.begin(2)
			tx.ID()
			tx.Rollback()
			return tx
		},
	} {
		runScriptCase(t, name, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			client := l.open()
			tx := abort(l)
			synctest.Wait()
			require.Equal(t, 1, l.db(2).count("Decision"))
			require.ErrorIs(t, client.Outcome(within(t, time.Millisecond), tx.ID()), ErrAborted)
		})
	}
}

func TestOutcomePollsForGraceAndThenAborts(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		tx, begun := l.begin(1, 2), time.Now()
		require.ErrorIs(t, client.Outcome(limited(t), tx.ID()), ErrAborted)
		require.GreaterOrEqual(t, time.Since(begun), client.config.Grace)
		require.Less(t, time.Since(begun), client.config.Grace+time.Second)
		require.Less(t, l.db(2).count("Decision"), 30, "it pauses between queries")
		require.ErrorIs(t, tx.Commit(limited(t)), rm.ErrFenced)
	})
}

func TestOutcomeShorterThanGraceNamesRemedy(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		tx := l.begin(1, 2)
		ctx, cancel := context.WithTimeout(t.Context(), client.config.Grace/2)
		defer cancel()
		err := client.Outcome(ctx, tx.ID())
		require.ErrorAs(t, err, new(*UnknownError))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "allow one call more than Config.Grace")
		require.NoError(t, tx.Commit(limited(t)))
	})
}

func TestClientWithoutLastResourceLeavesBranchToOthers(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client, x := l.open(l.only(1)), foreignLastResourceTx(1)
		l.db(1).plant(0, l.db(1).xidOf(x))
		time.Sleep(3 * client.config.Grace)
		require.Equal(t, core.Prepared, l.db(1).state(x))
		require.ErrorContains(t, client.Outcome(limited(t), x.String()),
			"its last resource is database 2")
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		require.Empty(t, client.dispatcher.timers.armed, "it would retry forever")
	})
}

// TestRecoveryKeepsNoStateForMissingParticipant: the client has two of the three participants.
func TestRecoveryKeepsNoStateForMissingParticipant(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		client, x := l.open(l.only(1, 3)), scriptTx{foreignLastResourceTx(1).id, core.FullSet(3)}
		l.db(3).addRange(foreignRange, "", 0)
		l.db(1).plant(0, l.db(1).xidOf(x))
		l.sleep(time.Minute)
		require.Equal(t, core.Aborted, l.db(1).state(x))
		require.Empty(t, leftovers(client))
	})
}
