package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

func TestOutcomeCallsDoNotDelayBegin(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		client := l.open()
		id, err := l.commitAmbiguously()
		require.NoError(t, err)
		l.sleep(2 * time.Minute) // the ID range expires
		l.db(1).on("Decision", needs(lookupTime))
		var g errgroup.Group
		for range 100 {
			g.Go(func() error { return client.Outcome(limited(t), id) })
		}
		l.sleep(lookupTime / 2)
		l.reset()
		l.begin()
		took := l.elapsed()
		require.NoError(t, g.Wait())
		require.LessOrEqual(t, took, lookupTime)
	})
}

func TestCloseEndsOutcomeThatWaitsForItsTurn(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		client := l.open()
		id, err := l.commitAmbiguously()
		require.NoError(t, err)
		release, err := client.databases.turns[1].take(t.Context(), retryLane)
		require.NoError(t, err)
		defer release()
		time.AfterFunc(time.Second, func() { _ = client.Close(t.Context()) })
		l.reset()
		require.ErrorIs(t, client.Outcome(limited(t), id), ErrClosed)
		require.Less(t, l.elapsed(), 2*time.Second)
	})
}

func TestLanesOfCustomResourceDoNotWaitForEachOther(t *testing.T) {
	queue := newTurns(&resourceManager[Branch]{})
	for l := range laneCount {
		_, err := queue.take(limited(t), l)
		require.NoError(t, err)
	}
}

// The first waiter gives up while it waits for the connection, and the second for its lane.
func TestCanceledWaitersKeepNoTurn(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		queue := newTurns(l.db(1))
		release, err := queue.take(t.Context(), scanLane)
		require.NoError(t, err)
		for _, waiter := range []lane{outcomeLane, scanLane} {
			_, err = queue.take(within(t, time.Second), waiter)
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
		release()
		for next := range laneCount {
			release, err = queue.take(within(t, time.Second), next)
			require.NoError(t, err)
			release()
		}
	})
}

func TestScanWaitsForOneOperationOfEachOtherLane(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		queue := newTurns(l.db(1))
		work := func(in lane) error {
			release, err := queue.take(t.Context(), in)
			if err == nil {
				time.Sleep(time.Second)
				release()
			}
			return err
		}
		var g errgroup.Group
		for i := range 20 * laneCount {
			if other := i % laneCount; other != scanLane {
				g.Go(func() error { return work(other) })
			}
		}
		l.sleep(time.Millisecond)
		for range 10 {
			l.reset()
			require.NoError(t, work(scanLane))
			require.LessOrEqual(t, l.elapsed(), time.Duration(laneCount)*time.Second)
		}
		require.NoError(t, g.Wait())
	})
}

// Each database has one turn, and the test keeps that of database 1. So an operation in database 2
// cannot complete if it asks for a second turn in either.
func TestHolderOfTurnWaitsForNoOtherTurn(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2, 3), func(t *testing.T, l *scriptLab) {
		client, db := l.open(), l.db(2)
		require.Equal(t, 1, recoveryConns(db))
		x, call := l.commit(1, 2)
		require.NoError(t, call.result())
		l.orphan(2, core.Committed)
		release, err := client.databases.turns[1].take(t.Context(), scanLane)
		require.NoError(t, err)
		defer release()

		require.NoError(t, client.Outcome(limited(t), x.String()))
		require.NoError(t, client.databases.barrier(limited(t), 2))
		l.await(2*scriptGrace, "the scan and the orphan", func() bool { return db.prepared() == nil })

		l.reset()
		db.on("commit prepared", onCall(1, takes(0, errScript)))
		_, call = l.commit(2, 3)
		l.sleep(2 * scriptRetry)
		require.NoError(t, call.result())
		require.Positive(t, db.count("AddRange"))
		require.Equal(t, 2, db.count("commit prepared"), "the retry")

		client.databases.health[2].noteFailedOperation()
		l.sleep(6 * scriptGrace)
		require.Positive(t, db.count("CheckRecovery"))
		_, err = client.databases.health[2].status()
		require.NoError(t, err)
	})
}
