package txn

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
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

// nil would tell the service that it may close its pools.
func TestCloseFailsWhileConnectionIsStillOpen(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("Close", takes(2*time.Second, nil))
		require.ErrorIs(t, l.client.Close(within(t, time.Second)), context.DeadlineExceeded)
		wait(t, "the cleanup in the background", l.client.released)
	})
}

func TestFailedOpenClosesDatabases(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		l.db(1).fail("AddRange", errStoreDown)
		require.ErrorIs(t, l.tryOpen(), errStoreDown)
		require.Equal(t, 1, l.db(1).count("Close"))
	})
}

func TestCloseWaitsForCommitInProgress(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(1).on("prepare", takes(time.Second, nil))
		_, commit := l.commit(1, 2)
		require.NoError(t, client.Close(limited(t)))
		require.NoError(t, commit.result())
		require.Equal(t, millis(1000), l.times(l.db(1), "commit prepared"))
		require.InDelta(t, time.Second, l.elapsed(), float64(10*time.Millisecond))
	})
}

func TestCloseWaitsForQueuedAborts(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		client := l.open()
		for range 2 * maxRunningAborts {
			tx := l.begin(1)
			tx.ID()
			tx.Rollback()
		}
		require.ErrorIs(t, l.start(client.Close).result(), errStillWaiting)
	})
}

func TestClosingClientStartsNoRecovery(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		client := l.open()
		x, commit := l.commit(1, 2)
		closing := l.start(client.Close)
		l.server(1).tell(core.MsgCommit, foreignTx(1, 1))
		l.server(1).tell(core.MsgCommit, x)
		require.NoError(t, commit.result())
		l.sleep(time.Second)
		require.ErrorIs(t, closing.result(), errStillWaiting)
		l.server(1).tell(core.MsgForget, x)
		l.sleep(10 * time.Millisecond)
		require.NoError(t, closing.result())
		require.Empty(t, l.times(l.db(1), "Resolve(commit)"))
	})
}

func TestCloseWaitsForOnePhaseCommit(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(1).on("commit", takes(time.Second, nil))
		commit := l.start(l.begin().Commit)
		require.NoError(t, client.Close(limited(t)))
		require.NoError(t, commit.result())
	})
}

func TestCloseEndsBeginThatWaitsForRange(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).on("AddRange", hangs)
		do := l.start(func(context.Context) error { return client.Do(limited(t), l.all, nil) })
		require.NoError(t, client.Close(limited(t)))
		require.ErrorIs(t, do.result(), ErrClosed)
	})
}

func TestCloseInterruptsDoubtsAndFinish(t *testing.T) {
	x := foreignLastResourceTx(1)
	for name, call := range map[string]func(context.Context, *Client) error{
		"Doubts": func(ctx context.Context, c *Client) error { _, err := c.Doubts(ctx); return err },
		"Finish": func(ctx context.Context, c *Client) error { return c.Finish(ctx, x.String(), never) },
	} {
		runScriptCase(t, name, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			client := l.open()
			l.db(1).on("ListPrepared", hangs)
			running := l.start(func(context.Context) error { return call(limited(t), client) })
			require.ErrorIs(t, running.result(), errStillWaiting)
			require.NoError(t, client.Close(limited(t)))
			l.reset()
			err := running.result()
			require.ErrorIs(t, err, ErrClosed)
			require.NotContains(t, err.Error(), "no response in", "no timeout has expired")
			l.sleep(time.Minute)
			require.Empty(t, l.events)
		})
	}
}

func TestCloseWaitsForOperatorsChoice(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		x := l.doubt(foreignTx(1, 1), l.db(1))
		l.start(func(ctx context.Context) error {
			return client.Finish(ctx, x.String(), func(Doubt) (bool, error) {
				time.Sleep(time.Second)
				return false, errScript
			})
		})
		require.NoError(t, client.Close(limited(t)))
		require.Equal(t, millis(1000), l.times(l.db(1), "Close"))
	})
}
