package txn

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func TestStatsCountEachResultOfCommit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		uses, request string
		err           error
		want          Stats
	}{
		{"ww", "", nil, Stats{Committed: 1}},
		{"ww", "prepare", rm.RolledBack(errStoreDown), Stats{Aborted: 1}},
		{"w-", "commit", errStoreDown, Stats{Unknown: 1}},
		{"ww", "commit prepared", rm.ErrHeuristicRollback, Stats{Lost: 1, ByHand: 1}},
		{"ww", "commit prepared", rm.ErrMaybeLost, Stats{Lost: 1, MaybeLost: 1}},
	} {
		runScriptLab(t, withRoundTrips(1, 2), func(t *testing.T, l *scriptLab) {
			l.open()
			l.db(1).fail(c.request, c.err)
			tx := l.begin()
			useBranches(tx, c.uses)
			begun := time.Now()
			require.ErrorIs(t, tx.Commit(limited(t)), c.err)
			c.want.CommitTime = time.Since(begun)
			require.ErrorIs(t, tx.Commit(limited(t)), errTxEnded, "which is not counted")
			require.Equal(t, c.want, l.client.Stats())
		})
	}
}

func TestStatsSumInDoubtBranchesAndFailingDatabases(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2, 3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(3).fail("Decision", errStoreDown)
		l.orphan(1, core.Committed)
		time.Sleep(5 * time.Second)
		l.orphan(2, core.Committed)
		l.orphan(2, core.Aborted)
		time.Sleep(5 * time.Second)
		stats := l.client.Stats()
		require.Equal(t, 3, stats.Prepared)
		require.InDelta(t, 9, stats.Oldest.Seconds(), 1, "it is seen within two scans")
		require.Zero(t, stats.RecoveryErrors)

		l.db(3).fail("Decision", nil)
		l.db(3).fail("Recover", errStoreDown)
		time.Sleep(5 * time.Second)
		require.Equal(t, Stats{RecoveryErrors: 1}, l.client.Stats())
		require.ErrorIs(t, l.client.DatabaseStats()[2].Err, errStoreDown)
	})
}
