package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

func (l *scriptLab) outcome(x scriptTx) *scriptCall {
	return l.start(func(ctx context.Context) error { return l.client.Outcome(ctx, x.String()) })
}

func TestConcurrentQueriesGetTheirOwnOutcomes(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		var calls [3][]*scriptCall
		for i := range 60 {
			calls[i%3] = append(calls[i%3], l.outcome(foreignTx(1, 1+i%3)))
		}
		l.server(2).answer(core.MsgCommit, foreignTx(1, 1))
		l.server(3).answer(core.MsgAbort, foreignTx(1, 2))
		for i, want := range []error{nil, ErrAborted, errStillWaiting} {
			for _, call := range calls[i] {
				require.ErrorIs(t, call.result(), want)
			}
		}
		l.abandon()
		require.ErrorIs(t, calls[2][0].result(), ErrClosed)
	})
}

// TestOutcomeIsForgottenOnlyIfAllServersSaySo. A repeated response causes no query, or the client
// and that server would spin.
func TestOutcomeIsForgottenOnlyIfAllServersSaySo(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		x := foreignTx(1, 1)
		call := l.outcome(x)
		for _, n := range []int{1, 1, 2, 2, 1} {
			l.sleep(10 * time.Millisecond)
			l.server(n).answer(core.MsgForgotten, x)
		}
		require.Len(t, l.times(l.server(3), core.MsgQuery), 3, "at first, and after each new response")
		l.reset()
		l.sleep(2 * queryInterval)
		require.Len(t, l.times(l.server(3), core.MsgQuery), 2)
		require.ErrorIs(t, call.result(), errStillWaiting)
		l.server(3).answer(core.MsgForgotten, x)
		require.ErrorIs(t, call.result(), ErrForgotten)
		require.Empty(t, l.client.paxos.forgotten)
	})
}

func TestOutcomeThatClientKnowsNeedsNoServer(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		x, _ := l.commit(1, 2)
		l.server(1).tell(core.MsgCommit, x)
		require.NoError(t, l.outcome(x).result())
	})
}

// TestRecoveryAsksAllServersAfterOneHasForgotten is T8.
func TestRecoveryAsksAllServersAfterOneHasForgotten(t *testing.T) {
	type third struct {
		answer             core.MsgType
		commits, rollbacks int
	}
	runScriptCases(t, withPaxos(3), map[string]third{
		"committed": {core.MsgCommit, 1, 0}, "aborted": {core.MsgAbort, 0, 1},
		"forgotten": {core.MsgForgotten, 0, 0},
	}, func(t *testing.T, l *scriptLab, c third) {
		l.open()
		db, x := l.db(1), foreignTx(1, 1)
		db.plant(time.Hour, db.xidOf(x))
		l.sleep(scriptScan)
		l.server(1).tell(core.MsgForgotten, x)
		l.server(1).tell(core.MsgForgotten, foreignTx(1, 2))
		l.reset()
		l.sleep(2 * scriptScan)
		require.Len(t, l.times(l.server(3), core.MsgQuery), 1+int(scriptScan/queryInterval),
			"the next scan starts a query, and the one after it starts no other")
		l.server(1).answer(core.MsgForgotten, x)
		l.server(2).answer(core.MsgForgotten, x)
		l.server(3).answer(c.answer, x)
		require.Len(t, l.times(db, "Resolve(commit)"), c.commits)
		require.Len(t, l.times(db, "Resolve(rollback)"), c.rollbacks)
		require.Equal(t, c.answer == core.MsgForgotten, l.log.has("branch stays prepared")())
	})
}

func TestForgottenTransactionsTakeBoundedMemory(t *testing.T) {
	p, most := &paxosMode{forgotten: map[core.TxID]bool{}}, 0
	for seq := range 25_000 {
		p.noteForgotten(foreignTx(1, seq).id)
		most = max(most, len(p.forgotten))
	}
	require.InDelta(t, 10_000, most, 1)
}

// TestScheduleOfOutcomeQueries: an unanswered query is repeated a few times a second.
func TestScheduleOfOutcomeQueries(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.outcome(foreignTx(1, 1))
		l.sleep(time.Second)
		require.IsIncreasing(t, []int{2, len(l.times(l.server(1), core.MsgQuery)), 12})
	})
}
