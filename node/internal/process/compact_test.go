package process

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// The processes also recover from the compacted logs.
func TestCompactionBoundsLogSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 500
		go b.host.Run(t.Context()) //nolint:errcheck // the test checks the effects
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

// The leader is down, so no transaction finishes and compaction gains little. The acceptor compacts
// only when its log has quadrupled: not at each sync, and not after a restart.
func TestLogOfOpenTransactionsIsRarelyCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 500
		go b.host.Run(t.Context()) //nolint:errcheck // the test checks the effects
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

// The old log stays in use, and the process keeps running.
func TestFullDiskDelaysACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLab(t, &lab{})
		b.host.LogSize = 1
		full := errors.New("disk full")
		for _, l := range b.logs {
			l.full = full
		}
		go b.host.Run(t.Context()) //nolint:errcheck // the test checks the effects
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
		go b.host.Run(t.Context()) //nolint:errcheck // the test checks the effects
		b.request()
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Contains(t, b.sent, "ldr1->acc1 forget tx=c1.1 low=1")
		require.Equal(t, 3, b.logs[1].syncCount, "the start, the vote, and a second later the rest")
		require.Len(t, b.logs[1].entries, 3)
	})
}

// Three logs grow alike, and each compaction lasts for a thousandth of its interval.
func TestNodesRarelyCompactTogether(t *testing.T) {
	const compacted, rounds = 10 << 20, 1000
	var starts []int64 // in bytes written
	for node := core.NodeID(1); node <= 3; node++ {
		for round := range int64(rounds) {
			starts = append(starts, (round+1)*(LogLimit(0, compacted, node)-compacted))
		}
	}
	slices.Sort(starts)
	overlaps := 0
	for i := range starts[1:] {
		if starts[i+1]-starts[i] < 3*compacted/1000 {
			overlaps++
		}
	}
	require.Less(t, overlaps, rounds/50)
}
