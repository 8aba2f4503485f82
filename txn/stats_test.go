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
		{"ww", "prepare 1", rm.RolledBack(errStoreDown), Stats{Aborted: 1}},
		{"w-", "commit 1", errStoreDown, Stats{Unknown: 1}},
		{"ww", "commit prepared 1", rm.ErrHeuristicRollback, Stats{Lost: 1, ByHand: 1}},
		{"ww", "commit prepared 1", rm.ErrMaybeLost, Stats{Lost: 1, MaybeLost: 1}},
	} {
		withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
			l.open()
			l.fail(c.request, c.err)
			tx := l.begin()
			l.use(tx, c.uses)
			begun := time.Now()
			require.ErrorIs(t, tx.Commit(limited(t)), c.err)
			c.want.CommitTime = time.Since(begun)
			require.ErrorIs(t, tx.Commit(limited(t)), errTxEnded, "which is not counted")
			require.Equal(t, c.want, l.Stats())
		})
	}
}

func TestStatsSumInDoubtBranchesAndFailingDatabases(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2, 3}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.fail("read decision 3", errStoreDown)
		l.orphan(1, core.Committed)
		time.Sleep(5 * time.Second)
		l.orphan(2, core.Committed)
		l.orphan(2, core.Aborted)
		time.Sleep(5 * time.Second)
		stats := l.Stats()
		require.Equal(t, 3, stats.Prepared)
		require.InDelta(t, 9, stats.Oldest.Seconds(), 1, "it is seen within two scans")
		require.Zero(t, stats.RecoveryErrors)

		l.fail("read decision 3", nil)
		l.db[3].store.Fail("Recover", errStoreDown)
		time.Sleep(5 * time.Second)
		require.Equal(t, Stats{RecoveryErrors: 1}, l.Stats())
		require.ErrorIs(t, l.DatabaseStats()[2].Err, errStoreDown)
	})
}
