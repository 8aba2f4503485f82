package txn

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

type closeCounter struct {
	*quick
	closes atomic.Int64
}

func (d *closeCounter) manager() rm.Manager { return d }

func (d *closeCounter) Close() { d.closes.Add(1) }

// After a Close that returned nil, another client may be using the database.
func TestRepeatedCloseReleasesDatabasesOnce(t *testing.T) {
	t.Parallel()
	db := &closeCounter{quick: &quick{n: 1}}
	client := newCluster(t).open(longTimeouts, db)
	require.NoError(t, client.Close(limited(t)))
	require.NoError(t, client.Close(limited(t)))
	require.EqualValues(t, 1, db.closes.Load())
}

func TestCloseReturnsSoonAfterLastCommit(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1, 2}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.delay("prepare 1", time.Second)
		tx, result := l.begin(), make(chan error, 1)
		go func() { result <- tx.Commit(limited(t)) }()
		synctest.Wait()
		begun := time.Now()
		require.NoError(t, l.Close(limited(t)))
		require.InDelta(t, 1, time.Since(begun).Seconds(), 0.1)
		require.NoError(t, <-result)
	})
}

// nil would tell the service that it may close its pools.
func TestCloseFailsWhileConnectionIsStillOpen(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1}, func(t *testing.T, l *scriptedLab) {
		l.open()
		l.delay("close 1", 2*time.Second)
		require.ErrorIs(t, l.Close(within(t, time.Second)), context.DeadlineExceeded)
		wait(t, "the cleanup in the background", l.released)
	})
}

func TestFailedOpenClosesDatabases(t *testing.T) {
	t.Parallel()
	withScripted(t, []int{1}, func(t *testing.T, l *scriptedLab) {
		isClosed := false
		l.on("close 1", func(context.Context) error { isClosed = true; return nil })
		l.fail("add range 1", errStoreDown)
		_, err := Open(limited(t), l.config())
		require.ErrorIs(t, err, errStoreDown)
		require.True(t, isClosed)
	})
}
