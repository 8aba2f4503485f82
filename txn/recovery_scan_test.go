package txn

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// The requests of a scan, with the default Config.Grace.
const (
	scanRequest        = "Recover(3s)"
	foreignScanRequest = "Recover(1m0s)"
)

// TestScheduleOfIdleScans: the identity is checked after five times Config.Grace, and other
// clusters' branches are listed after a minute.
func TestScheduleOfIdleScans(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.open()
		db := l.db(1)
		l.sleep(90 * scriptScan)
		require.Len(t, l.times(db, scanRequest), 90)
		require.Equal(t, millis(675, 1350), l.times(db, scanRequest)[:2])
		require.Equal(t, millis(675, 16_200, 31_725, 47_250), l.times(db, "Register"))
		require.Equal(t, millis(675, 60_750), l.times(db, foreignScanRequest))
		require.Empty(t, l.times(db, "CheckRecovery"))
		require.Equal(t, DatabaseStats{Number: 1, LastScan: time.Now()}, l.client.DatabaseStats()[0])
		require.NotContains(t, l.log.String(), "level=WARN")
	})
}

func TestFailedScan(t *testing.T) {
	type failure struct {
		hook           scriptHook
		takes          time.Duration
		checksIdentity bool
	}
	runScriptCases(t, scriptSetup{}, map[string]failure{
		"error": {takes(0, errScript), 0, true}, "timeout": {hangs, 4 * time.Second, false},
	}, func(t *testing.T, l *scriptLab, c failure) {
		client, db := l.open(), l.db(1)
		db.on(scanRequest, c.hook)
		opened := time.Now()
		l.sleep(2 * (scriptScan + c.takes))
		require.Equal(t, []time.Duration{scriptScan, 2*scriptScan + c.takes}, l.times(db, scanRequest))
		require.Equal(t, c.checksIdentity, len(l.times(db, "Register")) == 2)
		require.Equal(t, !c.checksIdentity, len(l.times(db, "Register")) == 0)
		require.Empty(t, l.times(db, foreignScanRequest))
		require.Contains(t, l.log.String(), `msg="recovery scan failed" cluster=shop database=1`)
		require.Error(t, client.DatabaseStats()[0].Err)
		require.Equal(t, opened, client.DatabaseStats()[0].LastScan)
	})
}

func TestCloseInterruptsScanSilently(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(1).on(scanRequest, hangs)
		l.sleep(time.Second)
		require.NoError(t, client.Close(limited(t)))
		require.NotContains(t, l.log.String(), "level=WARN")
	})
}

// TestStatsCountBranchesInDoubt: a failed scan proves that a branch exists, not that it is gone.
func TestStatsCountBranchesInDoubt(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		client, db := l.open(), l.db(1)
		db.fail(scanRequest, errScript)
		db.plant(time.Hour, db.xidOf(foreignTx(1, 1)))
		l.sleep(scriptScan)
		want := Stats{Prepared: 1, Oldest: 3 * time.Second, Servers: 3, RecoveryErrors: 1}
		require.Equal(t, want, client.Stats())
		require.Empty(t, l.times(l.server(1), core.MsgPhase2a), "the branch may not be durable")

		l.locked(func() { clear(db.preparedAt) })
		l.sleep(scriptScan)
		want.Oldest += scriptScan
		require.Equal(t, want, client.Stats())

		db.on(scanRequest, nil)
		l.sleep(scriptScan)
		require.Equal(t, Stats{Servers: 3}, client.Stats())
	})
}

func TestScanOnlyLogsBranchesThatAreNotItsOwn(t *testing.T) {
	type branch struct{ xid, says string }
	runScriptCases(t, withPaxos(3), map[string]branch{
		"unparsable":       {"px1_shop_x", "malformed XID"},
		"not canonical":    {"px1_shop_6500000001_3_01", "malformed XID"},
		"another database": {"px1_shop_6500000001_3_2", "malformed XID"},
		"another cluster":  {"px1_other_6500000001_3_1", "orphaned branch of another cluster"},
	}, func(t *testing.T, l *scriptLab, c branch) {
		l.open()
		l.db(1).plant(time.Hour, c.xid)
		l.sleep(time.Second)
		require.Regexp(t, c.says+".* xid="+c.xid, l.log.String())
		require.Empty(t, l.times(l.server(1), core.MsgPhase2a))
	})
}

func TestRecoveryPhaseEndsIfBranchStaysInDoubt(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open(func(c *Config) {
			c.Hooks = []Hook{func(ctx context.Context, _ Event) (context.Context, func(Event)) {
				return ctx, func(e Event) { l.record(e.Phase, e.Err) }
			}}
		})
		l.db(1).plant(time.Hour, l.db(1).xidOf(foreignTx(1, 1)))
		l.sleep(10 * time.Second)
		// It is the first scan after Config.Grace plus Config.AnswerTime.
		require.Equal(t, []time.Duration{13 * scriptScan}, l.times(PhaseRecover, errStillInDoubt))
		require.Equal(t, 1, l.log.count("recovering in-doubt transactions"))
	})
}

// TestBacklogIsScannedWhenBatchIsDone, and at the usual time if the batch takes longer.
func TestBacklogIsScannedWhenBatchIsDone(t *testing.T) {
	type backlog struct {
		branches int
		each     time.Duration
		want     []time.Duration
	}
	runScriptCases(t, scriptSetup{}, map[string]backlog{
		"one batch":  {32, time.Millisecond, millis(675, 1350)},
		"fast batch": {33, time.Millisecond, millis(675, 715, 1390)},
		"slow batch": {33, time.Second, millis(675, 1355)},
	}, func(t *testing.T, l *scriptLab, c backlog) {
		l.open()
		db := l.db(1)
		db.on("Resolve(rollback)", takes(c.each, nil))
		l.db(2).addRange(foreignRange, "", 0)
		for seq := range c.branches {
			db.plant(time.Hour, db.xidOf(foreignLastResourceTx(1+seq)))
		}
		l.sleep(1500 * time.Millisecond)
		require.Equal(t, c.want, l.times(db, scanRequest))
	})
}

func TestScansTakeBranchesInTurn(t *testing.T) {
	s := scanner{config: &Config{random: rand.N[time.Duration]}}
	var xids []string
	for i := range 3 * scanBatch {
		xids = append(xids, fmt.Sprint(i))
	}
	var batches [][]string
	for round := range 9 {
		batch, hasBacklog := s.chooseBatch(slices.Clone(xids))
		require.Equal(t, round < 2, hasBacklog)
		if batches = append(batches, batch); round >= 3 {
			require.ElementsMatch(t, batches[round-3], batch)
		}
	}
	require.ElementsMatch(t, xids, slices.Concat(batches[:3]...))
}

func TestShuffleReachesEveryPermutation(t *testing.T) {
	seen := map[string]bool{}
	for draws := range time.Duration(24) {
		list := []byte("abcd")
		shuffle(list, func(n time.Duration) time.Duration {
			digit := draws % n
			draws /= n
			return digit
		})
		seen[string(list)] = true
	}
	require.Len(t, seen, 24)
}

// TestRecoveryCheckRepeatsUntilItSucceeds: only a new remedy replaces an earlier one.
func TestRecoveryCheckRepeatsUntilItSucceeds(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		db := l.db(1)
		db.fail("CheckRecovery", errSimLock)
		client := l.open()
		first := &rm.UnrecoverableError{Err: errScript, Remedy: "grant one"}
		second := &rm.UnrecoverableError{Err: errScript, Remedy: "grant another"}
		for _, step := range []struct{ err, want error }{
			{errScript, errScript},
			{first, first},
			{errScript, first},
			{second, second},
			{nil, nil},
			{errScript, nil},
		} {
			db.fail("CheckRecovery", step.err)
			l.sleep(23 * scriptScan) // five times Config.Grace
			require.Equal(t, step.want, client.DatabaseStats()[0].Err)
		}
		require.Len(t, l.times(db, "CheckRecovery"), 5)
	})
}
