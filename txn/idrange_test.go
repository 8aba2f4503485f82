package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// rangeWrites records when each range and marker row was written.
type rangeWrites struct {
	ranges, markers map[int64]time.Time
	fails           bool // the answer to the write of a range is lost
}

// watch counts rows of transactions over both databases.
func (w *rangeWrites) watch(pools [2]*labPool) {
	w.ranges, w.markers = map[int64]time.Time{}, map[int64]time.Time{}
	pools[0].afterWrite = func(s sourceRow) error {
		if s.members != "" {
			w.markers[-s.id] = time.Now()
		}
		return nil
	}
	pools[1].afterWrite = func(s sourceRow) error {
		if s.members != "" {
			w.ranges[s.id] = time.Now()
		}
		if w.fails {
			return errSimGone
		}
		return nil
	}
}

// take takes an ID, checks that its rows exist and are at most a minute old, and returns how long
// it has waited.
func (w *rangeWrites) take(t *testing.T, c *Client) time.Duration {
	t.Helper()
	begun := time.Now()
	tx, err := c.take(context.Background(), core.FullSet(2))
	require.NoError(t, err)
	id, _ := rowOf(tx)
	require.Contains(t, w.markers, id)
	require.LessOrEqual(t, time.Since(w.ranges[id]), time.Minute, "the range has expired")
	return time.Since(begun)
}

// TestBusyServiceNeverWaitsForIDRange: in virtual time any request would take time.
func TestBusyServiceNeverWaitsForIDRange(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		require.NotZero(t, w.take(t, client), "the first transaction writes the range")
		for range 20 {
			time.Sleep(9 * time.Second)
			require.Zero(t, w.take(t, client))
		}
		require.Len(t, w.ranges, 4, "one in 54 seconds")
	})
}

func TestIDRangeIsRenewedBeforeItsIDsRunOut(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		w.take(t, client)
		s := client.serverless.sourceOf(core.FullSet(2))
		s.seq = maxSeq - 5
		for range 10 {
			require.Zero(t, w.take(t, client))
			time.Sleep(100 * time.Millisecond)
		}
		require.Len(t, w.ranges, 2)
	})
}

func TestRenewedIDRangeExpiresAMinuteAfterItsWrite(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		w.take(t, client)
		time.Sleep(55 * time.Second)
		require.Zero(t, w.take(t, client))
		time.Sleep(61 * time.Second)
		require.Len(t, w.ranges, 2, "an idle service renews nothing")
		require.NotZero(t, w.take(t, client))
	})
}

func TestFailedBeginsShareOneMarkerRow(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		l.w.Begin(simtime.Fault{Kind: "crash", Who: []string{"db2"}, For: 100 * time.Second})
		for range 90 {
			time.Sleep(time.Second)
			_, err := client.take(within(t, labDelay*5), core.FullSet(2))
			require.Error(t, err)
		}
		time.Sleep(30 * time.Second)
		w.take(t, client)
		require.Len(t, w.markers, 1)
	})
}

// TestIDRangeWithLostAnswerIsNotAdopted: its minute would begin again.
func TestIDRangeWithLostAnswerIsNotAdopted(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		w.fails = true
		_, err := client.take(context.Background(), core.FullSet(2))
		require.ErrorIs(t, err, errSimGone)
		w.fails = false
		time.Sleep(2 * time.Minute)
		w.take(t, client)
		require.Len(t, w.ranges, 2)
	})
}

// TestFullIDRangeGivesNoMoreIDs: the renewal in the background has not finished.
func TestFullIDRangeGivesNoMoreIDs(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		var w rangeWrites
		client := l.open(w.watch)
		w.take(t, client)
		client.serverless.sourceOf(core.FullSet(2)).seq = maxSeq - 1
		require.Zero(t, w.take(t, client))
		require.NotZero(t, w.take(t, client))
		require.Len(t, w.ranges, 2)
	})
}
