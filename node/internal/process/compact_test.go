package process

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestCompactionBoundsLogSize while many transactions run, and the processes can start again from these logs.
func TestCompactionBoundsLogSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 500
		go b.host.Run(t.Context()) //nolint:errcheck // the test looks at what came of it
		for seq := uint32(1); seq <= 300; seq++ {
			b.requestTx(seq)
			time.Sleep(time.Minute)
			if seq%100 == 0 {
				for i := range b.procs {
					b.restart(t, i)
				}
			}
		}
		synctest.Wait()
		require.Empty(t, b.wrong)
		require.Equal(t, int64(10), b.balance(1), "three of 30, and then nothing is left")
		for _, l := range b.logs {
			require.Less(t, l.Size(), int64(1000))
		}
	})
}

// TestLogOfOpenTransactionsIsRarelyCompacted: the leader is down, so no transaction ends and a compacted
// log is hardly shorter. The acceptor compacts its log only when that has grown to four times its
// size, and not at each sync, nor when the acceptor starts again.
func TestLogOfOpenTransactionsIsRarelyCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 500
		go b.host.Run(t.Context()) //nolint:errcheck // the test looks at what came of it
		b.host.Do(func() { require.NoError(t, b.procs[2].Crash()) })
		for seq := range uint32(300) {
			b.requestTx(seq + 1)
			synctest.Wait()
		}
		require.Greater(t, b.logs[1].Size(), int64(4000))
		done := b.logs[1].compactions
		require.Positive(t, done)
		require.Less(t, done, 4)
		b.restart(t, 1)
		b.requestTx(301)
		synctest.Wait()
		require.Equal(t, done, b.logs[1].compactions)
	})
}

// TestFullDiskDelaysACompaction, and nothing else: the log stays as it is, and the process goes on.
func TestFullDiskDelaysACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 1
		full := errors.New("disk full")
		for _, l := range b.logs {
			l.full = full
		}
		go b.host.Run(t.Context()) //nolint:errcheck // the test looks at what came of it
		b.request()
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Contains(t, b.wrong, full)
		require.Equal(t, int64(70), b.balance(1), "30 have been moved")
	})
}

// A record for which no message waits is synced with the next one, or a second later.
func TestUngatedRecordIsSyncedLazily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{slow: 1})
		go b.host.Run(t.Context()) //nolint:errcheck // the test looks at what came of it
		b.request()
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Contains(t, b.sent, "ldr1->acc1 forget tx=c1.1 low=1")
		require.Equal(t, 3, b.logs[1].syncCount, "the start, the vote, and a second later the rest")
		require.Len(t, b.logs[1].entries, 3)
	})
}
