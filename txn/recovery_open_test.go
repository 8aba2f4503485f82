package txn

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

const openCollectRequest = "ExpiredRanges(26h0m0s)"

func TestOpenWithoutOrphansDoesNotWait(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		require.NoError(t, l.tryOpen())
		require.Zero(t, l.elapsed())
		for _, db := range l.dbs {
			require.Len(t, l.times(db, "ListPrepared"), 1)
			require.Len(t, l.times(db, openCollectRequest), 1)
		}
	})
}

// TestOpenResolvesOnlyOrphansThatItCanDecide, once they have been prepared for Config.Grace.
func TestOpenResolvesOnlyOrphansThatItCanDecide(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		db := l.db(1)
		others := []string{
			"not ours",
			"pd1_other_800000000000001_3_1",
			l.db(2).xidOf(foreignLastResourceTx(2)),
			db.xidOf(scriptTx{foreignLastResourceTx(3).id, core.SetOf(1, 4)}),
			db.xidOf(foreignTx(1, 1)),
		}
		l.db(2).addRange(foreignRange, "", 0)
		db.plant(time.Hour, others...)
		young := db.xidOf(foreignLastResourceTx(4))
		db.plant(3*time.Second-time.Nanosecond, young)
		db.plant(3*time.Second, db.xidOf(foreignLastResourceTx(5)))
		require.NoError(t, l.tryOpen())
		require.ElementsMatch(t, append(others, young), db.prepared())
		lookups := l.times(l.db(2), "Decision")
		require.Len(t, lookups, 2)
		require.GreaterOrEqual(t, lookups[0], 50*time.Millisecond, "a live owner has time to finish")
		require.LessOrEqual(t, l.elapsed(), time.Second/4)
		require.Empty(t, l.times(l.db(2), "HasRange"), "an abort record is written under its range")
	})
}

// TestOpenIgnoresDecisionWithoutRange covers invariant T9: an operator may still be recording it.
func TestOpenIgnoresDecisionWithoutRange(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		db, x := l.db(1), foreignLastResourceTx(1)
		db.plant(0, db.xidOf(x))
		l.db(2).decide(x.id, core.Committed)
		require.NoError(t, l.tryOpen())
		require.Equal(t, core.Prepared, db.state(x))
	})
}

func TestOpenSucceedsIfItsRecoveryFails(t *testing.T) {
	type failure struct {
		database int
		request  string
		err      error
		isLogged bool
	}
	runScriptCases(t, scriptSetup{}, map[string]failure{
		"list":             {1, "ListPrepared", errScript, true},
		"decision":         {2, "Decision", errScript, true},
		"range":            {2, "HasRange", errScript, true},
		"commit":           {1, "Resolve(commit)", errScript, true},
		"already resolved": {1, "Resolve(commit)", rm.ErrFateUnknown, false},
	}, func(t *testing.T, l *scriptLab, c failure) {
		db, x := l.db(1), foreignLastResourceTx(1)
		db.plant(0, db.xidOf(x))
		l.db(2).addRange(foreignRange, "", 0)
		l.db(2).decide(x.id, core.Committed)
		l.db(c.database).fail(c.request, c.err)
		require.NoError(t, l.tryOpen())
		require.Len(t, db.prepared(), 1)
		require.Equal(t, c.isLogged, l.log.has("recovery in Open is incomplete")())
		require.NotContains(t, l.log.String(), "recovery committed")
		require.Len(t, l.times(l.db(3), "ListPrepared"), 1, "it continues with the other databases")
	})
}

func TestRecoveryInOpenEndsAfterAnswerTime(t *testing.T) {
	type stall struct{ request, says string }
	runScriptCases(t, scriptSetup{}, map[string]stall{
		"scan":               {"ListPrepared", "recovery in Open is incomplete"},
		"garbage collection": {openCollectRequest, "cannot delete expired decision records"},
	}, func(t *testing.T, l *scriptLab, c stall) {
		for _, db := range l.dbs {
			db.on(c.request, hangs)
		}
		require.NoError(t, l.tryOpen())
		require.Equal(t, 5*time.Second, l.elapsed())
		require.Empty(t, l.times(l.db(2), c.request))
		require.Equal(t, 1, l.log.count(c.says))
	})
}
