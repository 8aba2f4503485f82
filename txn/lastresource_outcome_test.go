package txn

import (
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

func TestLowestAndHighestDatabaseNumbersCommit(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		high, highest := newStubDB(core.MaxRMs-1), newStubDB(core.MaxRMs)
		tx := l.begin(l.open(l.a, high, highest), l.a, high, highest)
		require.NoError(t, tx.Commit(l.ctx()))
		require.Equal(t, core.Committed, l.a.branch(tx.id, tx.participants))
		require.Equal(t, core.Committed, high.branch(tx.id, tx.participants))
		require.Equal(t, core.Committed, highest.decision(tx.id))
	})
}

// TestCommitRetriesPhaseTwoUntilItIsApplied: the outage is too short for recovery to step in.
func TestCommitRetriesPhaseTwoUntilItIsApplied(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		tx, begun := l.begin(l.open(l.a, l.b), l.a, l.b), time.Now()
		l.a.fail("Resolve", errStubDown)
		defer time.AfterFunc(time.Second, func() { l.a.fail("Resolve", nil) }).Stop()
		require.NoError(t, tx.Commit(l.ctx()))
		require.Equal(t, core.Committed, l.a.branch(tx.id, tx.participants))
		require.Less(t, time.Since(begun), 2*time.Second)
	})
}

// TestCommitIsUnknownAtOnceIfLastResourceHasLostRange: the response to the commit is lost, and an
// older copy of the last resource takes over.
func TestCommitIsUnknownAtOnceIfLastResourceHasLostRange(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		tx := l.begin(l.open(l.a, l.b), l.a, l.b)
		l.b.fail("CommitWithDecision", errStubDown)
		l.b.fail("Decision", rm.ErrUnknownRange)
		require.ErrorIs(t, tx.Commit(l.ctx()), errNoOutcome)
		require.Equal(t, core.Prepared, l.a.branch(tx.id, tx.participants))
	})
}

// TestAbortIsRecordedOnce: with the record, Outcome need not wait for Config.Grace.
func TestAbortIsRecordedOnce(t *testing.T) {
	for name, abort := range map[string]func(*stubLab, *Client) *Tx{
		"failed prepare": func(l *stubLab, client *Client) *Tx {
			l.a.fail("Prepare", rm.RolledBack(errStubDenied))
			tx := l.begin(client, l.a, l.b)
			require.ErrorIs(l.t, tx.Commit(l.ctx()), ErrAborted)
			return tx
		},
		"rollback": func(l *stubLab, client *Client) *Tx {
			tx := l.begin(client, l.b)
			tx.ID()
			tx.Rollback()
			return tx
		},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			client := l.open(l.a, l.b)
			tx := abort(l, client)
			synctest.Wait()
			require.Equal(t, 1, l.b.count("Decision"))
			require.ErrorIs(t, client.Outcome(within(t, time.Millisecond), tx.ID()), ErrAborted)
		})
	}
}

func TestOutcomePollsForGraceAndThenAborts(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		client := l.open(l.a, l.b)
		tx, begun := l.begin(client, l.a, l.b), time.Now()
		require.ErrorIs(t, client.Outcome(l.ctx(), tx.ID()), ErrAborted)
		require.GreaterOrEqual(t, time.Since(begun), client.config.Grace)
		require.Less(t, time.Since(begun), client.config.Grace+time.Second)
		require.Less(t, l.b.count("Decision"), 30, "it pauses between queries")
		require.ErrorIs(t, tx.Commit(l.ctx()), rm.ErrFenced)
	})
}

func TestClientWithoutLastResourceLeavesBranchToOthers(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		client, tx, both := l.open(l.a), xid.FromRecordKey(stubRangeID, 1), core.FullSet(2)
		l.a.orphan(l.a.xidOf(tx, both))
		time.Sleep(3 * client.config.Grace)
		require.Equal(t, core.Prepared, l.a.branch(tx, both))
		require.ErrorContains(t, client.Outcome(l.ctx(), link.ID(tx, both)),
			"its last resource is database 2")
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		require.Empty(t, client.dispatcher.timers.armed, "it would retry forever")
	})
}
