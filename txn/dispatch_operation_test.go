package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestAbandonedBranchesAreReleasedOnce, and none during its operation (T10).
func TestAbandonedBranchesAreReleasedOnce(t *testing.T) {
	type end struct {
		do   func(*scriptLab, scriptTx)
		idle []time.Duration // when the other branches are released
	}
	runScriptCases(t, withPaxos(3), map[string]end{
		"closed": {func(l *scriptLab, _ scriptTx) { l.abandon() }, millis(0)},
		"forgotten": {
			func(l *scriptLab, x scriptTx) { l.server(1).tell(core.MsgForgotten, x) }, millis(900),
		},
	}, func(t *testing.T, l *scriptLab, c end) {
		l.open()
		l.db(2).on("prepare", takes(900*time.Millisecond, nil))
		x, commit := l.commit(1, 2, 3)
		c.do(l, x)
		require.ErrorAs(t, commit.result(), new(*UnknownError))
		l.sleep(time.Second)
		require.Equal(t, c.idle, l.times(l.db(1), "Release"))
		require.Equal(t, millis(900), l.times(l.db(2), "Release"))
		require.Equal(t, c.idle, l.times(l.db(3), "Release"))
	})
}

// TestPhaseTwoIsRetriedButNeverConcurrently: Commit returns when the last database has committed.
func TestPhaseTwoIsRetriedButNeverConcurrently(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(2).on("commit prepared", takes(600*time.Millisecond, errScript))
		x, commit := l.commit(1, 2)
		l.server(1).tell(core.MsgCommit, x)
		l.sleep(time.Second)
		l.db(2).on("commit prepared", nil)
		require.ErrorIs(t, commit.result(), errStillWaiting)
		l.sleep(time.Second)
		require.NoError(t, commit.result())
		require.Equal(t, millis(0, 750, 1500), l.times(l.db(2), "commit prepared"))
		require.Contains(t, l.log.String(), "branch operation failed; retrying")
		require.NotContains(t, l.log.String(), "recovery of a branch failed")
	})
}

// TestServersCannotRequestWhatClientCannotDo: to prepare before Commit or for another client, or to
// use a database that it does not have.
func TestServersCannotRequestWhatClientCannotDo(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		tx := l.begin(1, 2)
		defer tx.Rollback()
		l.server(1).tell(core.MsgPrepare, scriptTxOf(tx))
		l.server(1).tell(core.MsgPrepare, foreignTx(1, 1))
		l.server(1).tell(core.MsgCommit, scriptTx{foreignTx(1, 2).id, core.SetOf(4)})
		l.sleep(time.Second)
		require.Empty(t, l.times(l.db(1), "prepare"))
		require.Empty(t, l.times(l.server(1), core.MsgPhase2a))
		require.Empty(t, l.times(l.server(1), core.MsgDone))
		require.ErrorIs(t, l.start(tx.Commit).result(), errQueriedEarly)
	})
}

func TestAbortNamesFirstCause(t *testing.T) {
	const late = 4 * time.Second
	type failure struct {
		first, second, resolve scriptHook
		want                   string
	}
	runScriptCases(t, withPaxos(3), map[string]failure{
		"error":   {second: takes(0, errScript), want: "database 2: injected failure"},
		"timeout": {first: hangs, want: "database 1: prepare timed out after 3s"},
		"late vote to abort": {
			first: takes(late, rm.RolledBack(errScript)), want: "database 1: injected failure",
		},
		"two errors": {
			first: hangs, second: takes(0, rm.RolledBack(errScript)),
			want: "database 2: injected failure",
		},
		"late vote to commit": {first: takes(late, nil)},
		"failed rollback":     {resolve: takes(0, errScript)},
	}, func(t *testing.T, l *scriptLab, c failure) {
		l.open()
		l.db(1).on("prepare", c.first)
		l.db(2).on("prepare", c.second)
		l.db(2).on("rollback prepared", c.resolve)
		x, commit := l.commit(1, 2)
		l.sleep(late)
		l.server(1).tell(core.MsgAbort, x)
		l.db(2).on("rollback prepared", nil)
		l.sleep(scriptRetry)
		if require.ErrorIs(t, commit.result(), ErrAborted); c.want == "" {
			require.Equal(t, ErrAborted, commit.result())
		} else {
			require.ErrorContains(t, commit.result(), c.want)
		}
	})
}

// TestAbortByLastResourceWaitsForAllDatabases: for the rollback, and for the abort record.
func TestAbortByLastResourceWaitsForAllDatabases(t *testing.T) {
	runScriptCases(t, scriptSetup{}, map[string]string{
		"rollback": "rollback prepared", "abort record": "Decision",
	}, func(t *testing.T, l *scriptLab, slow string) {
		l.open()
		l.db(2).fail("decide", rm.RolledBack(errScript))
		for _, db := range l.dbs {
			db.on(slow, takes(time.Second, nil))
		}
		_, commit := l.commit(1, 2)
		require.ErrorIs(t, commit.result(), errStillWaiting)
		l.sleep(time.Second)
		require.ErrorIs(t, commit.result(), ErrAborted)
		require.ErrorContains(t, commit.result(), "database 2: injected failure")
		require.Empty(t, leftovers(l.client))
	})
}

// TestHeuristicOutcomesAreCounted: one in the client's own transaction, and one in recovery.
func TestHeuristicOutcomesAreCounted(t *testing.T) {
	type heuristic struct {
		err     error
		outcome core.MsgType
		want    Stats
		says    string
	}
	runScriptCases(t, withPaxos(3), map[string]heuristic{
		"rollback": {rm.ErrHeuristicRollback, core.MsgCommit, Stats{Lost: 1, ByHand: 2}, "is lost"},
		"commit": {
			rm.ErrHeuristicCommit, core.MsgAbort, Stats{Aborted: 1, ByHand: 2}, "was committed",
		},
		"hazard": {rm.ErrMaybeLost, core.MsgCommit, Stats{Lost: 1, MaybeLost: 2}, "may be lost"},
	}, func(t *testing.T, l *scriptLab, c heuristic) {
		client := l.open()
		x, _ := l.commit(1, 2)
		l.db(2).fail("", c.err)
		l.server(1).tell(c.outcome, x)
		l.server(1).tell(c.outcome, foreignTx(1, 1))
		l.sleep(scriptRetry)
		c.want.Servers = 3
		require.Equal(t, c.want, client.Stats())
		require.Equal(t, 2, l.log.count("but its branch "+c.says)+l.log.count("and its branch "+c.says))
	})
}

func TestMissingBranchCountsAsResolvedOnlyIfOperatorWaits(t *testing.T) {
	type missing struct {
		err                   error
		isAwaited, isResolved bool
	}
	runScriptCases(t, withPaxos(3), map[string]missing{
		"awaited":       {rm.ErrFateUnknown, true, true},
		"not awaited":   {rm.ErrFateUnknown, false, false},
		"another error": {errScript, true, false},
	}, func(t *testing.T, l *scriptLab, c missing) {
		client, x := l.open(), foreignTx(1, 1)
		if c.isAwaited {
			client.dispatcher.awaited.Store(x.id, true)
		}
		l.db(1).fail("Resolve(commit)", c.err)
		l.server(1).tell(core.MsgCommit, x)
		l.sleep(scriptRetry)
		require.Equal(t, c.isResolved, len(l.times(l.db(1), "Resolve(commit)")) == 1)
		require.Equal(t, !c.isResolved, l.log.has("recovery of a branch failed")())
	})
}

// TestRecoveryUsesAllItsConnectionsAndNoMore is T17.
func TestRecoveryUsesAllItsConnectionsAndNoMore(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		db := l.db(1)
		db.conns = 2
		db.on("Resolve(commit)", takes(30*time.Millisecond, nil))
		l.open()
		for round := range 2 {
			l.reset()
			for seq := range 5 {
				l.server(1).tell(core.MsgCommit, foreignTx(round, 1+seq))
			}
			l.sleep(100 * time.Millisecond)
			require.Equal(t, millis(0, 0, 30, 30, 60), l.times(db, "Resolve(commit)"))
		}
		l.reset()
		for seq := range 5 {
			l.server(1).tell(core.MsgCommit, foreignTx(2, 1+seq))
		}
		require.NoError(t, l.client.Close(limited(t)))
		require.Equal(t, millis(0, 0), l.times(db, "Resolve(commit)"), "the queue is left to others")
	})
}

// TestBackgroundWorkOutlastsAnOutage of all databases and servers.
func TestBackgroundWorkOutlastsAnOutage(t *testing.T) {
	runScriptCases(t, withPaxos(3), map[string]scriptHook{
		"errors": takes(0, errScript), "no responses": hangs,
	}, func(t *testing.T, l *scriptLab, failure scriptHook) {
		client := l.open(func(c *Config) { c.hour = 10 * time.Second })
		for _, db := range l.dbs {
			db.on("", failure)
		}
		for _, s := range l.servers {
			s.restart(errConnRefused)
		}
		l.db(2).addRange(foreignRange, "", 0)
		l.db(1).plant(time.Hour, l.db(1).xidOf(foreignLastResourceTx(1)))
		l.sleep(15 * time.Second)
		require.Equal(t, 3, client.Stats().RecoveryErrors)
		require.Zero(t, client.Stats().Servers)

		for _, db := range l.dbs {
			db.on("", nil)
		}
		for _, s := range l.servers {
			s.restart(nil)
		}
		l.reset()
		l.sleep(70 * time.Second) // garbage collection waits a minute for a response
		require.Equal(t, Stats{Servers: 3}, client.Stats())
		require.Empty(t, l.db(1).prepared())
		for _, db := range l.dbs {
			require.NotEmpty(t, l.times(db, "ExpiredRanges(4m0s)"), "garbage collection")
		}
		l.server(1).replace()
		l.sleep(2 * time.Second)
		require.Equal(t, []uint32{2}, l.server(2).sessions(), "session renewal")
		require.Empty(t, leftovers(client))
	})
}

func TestRetiredDatabaseAppliesEveryOutcome(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		retired := Retired(4)
		client := l.open(func(c *Config) { c.Databases = append(c.Databases, retired) })
		l.server(1).tell(core.MsgCommit, scriptTx{foreignTx(1, 1).id, core.SetOf(4)})
		l.sleep(100 * time.Millisecond)
		require.Len(t, l.times(l.server(1), core.MsgDone), 1)
		_, err := client.Begin(context.Background(), retired)
		require.ErrorIs(t, err, errRetired)
	})
}
