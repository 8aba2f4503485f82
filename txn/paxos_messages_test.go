package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestMessagesOfCommit: a majority gets the votes when all participants have prepared. "Done" waits
// for another frame, and retries go to all servers at once.
func TestMessagesOfCommit(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(2).on("prepare", takes(900*time.Millisecond, nil))
		x, commit := l.commit(1, 2)
		l.sleep(1200 * time.Millisecond)
		for _, s := range l.servers[:2] {
			require.Equal(t, millis(900, 900, 1000, 1150), l.times(s, core.MsgPhase2a))
		}
		require.Equal(t, millis(1000, 1150), l.times(l.server(3), core.MsgPhase2a))
		require.Equal(t, millis(1000, 1150), l.times(l.server(3), core.MsgQuery))

		l.reset()
		l.server(1).tell(core.MsgCommit, x)
		require.NoError(t, commit.result())
		l.sleep(scriptRetry)
		l.server(1).tell(core.MsgForget, x)
		l.sleep(time.Second)
		require.Equal(t, millis(50, 50, 250, 250), l.times(l.server(1), core.MsgDone))
		require.Equal(t, millis(250, 250), l.times(l.server(3), core.MsgDone))
		require.Empty(t, leftovers(l.client))
		require.Empty(t, l.client.paxos.forgotten)
	})
}

// TestDoomedTransactionDoesNotWaitForSlowPrepare: the other branches hold locks.
func TestDoomedTransactionDoesNotWaitForSlowPrepare(t *testing.T) {
	type doom struct {
		prepareErr error
		message    core.MsgType
		want       []time.Duration
	}
	runScriptCases(t, withPaxos(3), map[string]doom{
		"vote to abort":    {rm.RolledBack(errScript), core.MsgPhase2a, millis(0, 250)},
		"no vote":          {errScript, core.MsgQuery, millis(250, 250)},
		"recovery aborted": {nil, core.MsgDone, millis(250)},
	}, func(t *testing.T, l *scriptLab, c doom) {
		l.open()
		l.db(1).fail("prepare", c.prepareErr)
		l.db(2).on("prepare", takes(time.Second, nil))
		if x, _ := l.commit(1, 2); c.prepareErr == nil {
			l.server(1).tell(core.MsgAbort, x)
		}
		l.sleep(scriptRetry)
		require.Equal(t, c.want, l.times(l.server(2), c.message))
	})
}

func TestVotesAvoidServersThatCannotVote(t *testing.T) {
	type cluster struct{ down, abstaining, want core.Set }
	runScriptCases(t, withPaxos(5), map[string]cluster{
		"all can":         {want: core.SetOf(1, 2, 3)},
		"one is down":     {down: core.SetOf(1), want: core.SetOf(2, 3, 4)},
		"one abstains":    {abstaining: core.SetOf(3), want: core.SetOf(1, 2, 4)},
		"nor can a spare": {down: core.SetOf(2), abstaining: core.SetOf(4), want: core.SetOf(1, 3, 5)},
		"no spare can":    {down: core.SetOf(1, 4, 5), want: core.SetOf(2, 3)},
	}, func(t *testing.T, l *scriptLab, c cluster) {
		l.open()
		for _, s := range l.servers {
			if c.down.Has(s.number) {
				s.restart(errConnRefused)
			} else if c.abstaining.Has(s.number) {
				s.replace()
			}
		}
		l.commit(1, 2)
		var got core.Set
		for _, s := range l.servers {
			if len(l.times(s, core.MsgPhase2a)) == 2 {
				got = got.With(s.number)
			}
		}
		require.Equal(t, c.want, got)
	})
}

func TestResponseToVotesReleasesNextBatch(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		x, _ := l.commit(1)
		l.commit(2)
		l.server(1).send(core.Message{
			Type: core.MsgPhase2b, From: core.Role{Kind: core.Acceptor, ID: 1},
			To: core.Role{Kind: core.RM, ID: 1}, Tx: x.id, Members: x.participants,
			Votes: core.VoteOf(1, core.Prepared),
		})
		l.server(2).tell(core.MsgForget, foreignTx(1, 1))
		l.sleep(10 * time.Millisecond)
		require.Equal(t, millis(0, 0), l.times(l.server(1), core.MsgPhase2a))
		require.Equal(t, millis(0, 2), l.times(l.server(2), core.MsgPhase2a))
	})
}

func TestCommitExplainsAbortThatPrecedesIt(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		tx := l.begin(1, 2)
		l.server(1).tell(core.MsgAbort, scriptTxOf(tx))
		require.ErrorIs(t, l.start(tx.Commit).result(), errQueriedEarly)
		require.Empty(t, l.times(l.db(1), "prepare"))
		require.Len(t, l.times(l.db(1), "rollback"), 1)
	})
}

func TestLaterForgetMakesUpForLostOnes(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		var x scriptTx
		for range 3 {
			x, _ = l.commit(1)
			l.server(1).tell(core.MsgCommit, x)
		}
		l.server(1).send(core.Message{
			Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1},
			To: core.Role{Kind: core.RM, ID: 1}, Tx: x.id, Members: x.participants, Low: x.id.Seq,
		})
		require.Empty(t, leftovers(l.client))
	})
}

// TestNonParticipantsKeepNoGaps, although an open transaction holds back the low-water mark.
func TestNonParticipantsKeepNoGaps(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		client := l.open()
		defer l.begin(1).Rollback()
		for i := range 12 {
			x, _ := l.commit(1 + i%3)
			l.server(1).tell(core.MsgCommit, x)
			l.server(1).tell(core.MsgForget, x)
		}
		require.Len(t, client.paxos.node.Machine.(core.Describer).Describe(), len(l.dbs))
	})
}

func TestRecoveryVotesForOrphanUntilItIsDecided(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		x := foreignTx(1, 1)
		l.db(1).plant(time.Hour, l.db(1).xidOf(x))
		l.sleep(time.Second)
		require.Equal(t, millis(675, 925), l.times(l.server(2), core.MsgPhase2a))
		require.Equal(t, millis(925), l.times(l.server(3), core.MsgPhase2a))
		l.server(1).tell(core.MsgCommit, x)
		require.Empty(t, l.db(1).prepared())
		l.server(1).tell(core.MsgForget, x)
		require.Empty(t, leftovers(l.client))
	})
}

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
		l.sleep(400 * time.Millisecond)
		require.Equal(t, millis(0, 10, 30, 200, 400), l.times(l.server(3), core.MsgQuery))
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
		require.Equal(t, millis(675, 875, 1075, 1275), l.times(l.server(3), core.MsgQuery))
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

// TestHazardIsDismissedOnlyByReadyMajority: server 1 has no open transaction, and server 3 hangs.
func TestHazardIsDismissedOnlyByReadyMajority(t *testing.T) {
	type hazard struct {
		err       error
		second    link.Status
		dismissed bool
		maybeLost uint64
	}
	runScriptCases(t, withPaxos(3), map[string]hazard{
		"majority":     {err: rm.ErrMaybeLostUnseen, second: link.Status{Ready: true}, dismissed: true},
		"not ready":    {err: rm.ErrMaybeLostUnseen, maybeLost: 1},
		"seen before":  {err: rm.ErrMaybeLost, second: link.Status{Ready: true}, maybeLost: 1},
		"other errors": {err: errScript, second: link.Status{Ready: true}},
	}, func(t *testing.T, l *scriptLab, c hazard) {
		l.open()
		l.server(1).respond = func(_, h *link.Hello) { h.Status = &link.Status{Ready: true} }
		l.server(2).respond = func(_, h *link.Hello) { h.Status = &c.second }
		l.server(3).respond = respondAfter(10 * time.Second)
		l.db(1).fail("Resolve(commit)", c.err)
		l.server(1).tell(core.MsgCommit, foreignTx(1, 1))
		l.sleep(time.Second) // a fifth of Config.AnswerTime
		require.Equal(t, c.dismissed, l.log.has("another client has reported it resolved")())
		require.Equal(t, c.maybeLost, l.client.Stats().MaybeLost)
	})
}
