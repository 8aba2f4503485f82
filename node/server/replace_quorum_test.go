//go:build unix

package server

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// middleRange is an ID range from after the replacement of server 1.
const middleRange = 7

// startAfterReplacement starts the server, replaces server 1, and registers middleRange.
func (c *scriptedCluster) startAfterReplacement() {
	c.start()
	c.peers[1].replace()
	h := c.peers[1].hello()
	h.NewRanges = []uint32{middleRange}
	c.mustRequest(h)
}

// mayReplaceThird returns why a directory with this store ID may not replace server 3.
func (c *scriptedCluster) mayReplaceThird(storeID string) error {
	_, err := c.request(c.peers[3].replacement(link.MayReplace, storeID))
	return err
}

// scan returns the token of the scan that the server requests, after it has reported one.
func (c *scriptedCluster) scan(token string, held map[uint8][]string) string {
	h := c.hello(0)
	h.Asks, h.ScanToken, h.Held = link.AskScan, token, held
	return c.mustRequest(h).ScanToken
}

// M9: only clients of the ranges that lose their quorum restart the quiet period.
func TestQuietPeriodBeginsWhenLastOlderClientLeaves(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.startAfterReplacement()
		older, newer := c.connect(c.hello(oldRange)), c.connect(c.hello(middleRange))
		c.peers[3].setDown(true)
		require.ErrorContains(t, c.mayReplaceThird("X"), "a client still uses an ID range")
		elapse(5 * time.Second)
		older.close()
		elapse(link.DefaultQuietPeriod - time.Millisecond)
		newer.close()
		require.ErrorContains(t, c.mayReplaceThird("X"), "waiting for the quiet period of 10s")
		require.Empty(t, c.scan("", nil))
		elapse(time.Millisecond)
		require.NotEmpty(t, c.scan("", nil))
		require.NoError(t, c.mayReplaceThird("X"))

		elapse(time.Minute)
		require.Empty(t, c.scan("", nil), "the replacement has given up")
		require.ErrorContains(t, c.mayReplaceThird("X"), "waiting for the quiet period")
	})
}

func TestRivalReplacementWaitsUntilFirstOneStopsAsking(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.startAfterReplacement()
		c.peers[3].setDown(true)
		require.ErrorContains(t, c.mayReplaceThird("X"), "waiting for the quiet period")
		elapse(link.DefaultQuietPeriod)
		for range 2 {
			require.NoError(t, c.mayReplaceThird("X"))
		}
		elapse(3*time.Second - time.Millisecond)
		require.ErrorContains(t, c.mayReplaceThird("Y"), "another process is replacing server 3 too")
		elapse(time.Millisecond)
		require.ErrorContains(t, c.mayReplaceThird("Y"), "waiting for the quiet period")
	})
}

// M9: a scan counts only with the token, and an ID that cannot be parsed may be of any range.
func TestSecondReplacementNeedsCleanScanOfEachDatabase(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.startAfterReplacement()
		h := c.hello(middleRange, 1, 2, 3)
		h.Retired = core.SetOf(3)
		c.connect(h)
		c.peers[3].setDown(true)
		require.Error(t, c.mayReplaceThird("X"))
		elapse(link.DefaultQuietPeriod)
		token := c.scan("stale", map[uint8][]string{1: nil, 2: nil})
		require.ErrorContains(t, c.mayReplaceThird("X"), "no client has scanned database 1")
		require.Empty(t, c.scan(token, map[uint8][]string{1: nil}))
		require.ErrorContains(t, c.mayReplaceThird("X"), "no client has scanned database 2")
		newer := link.ID(txIn(middleRange, 1), core.SetOf(2))
		for _, id := range []string{link.ID(txIn(oldRange, 1), core.SetOf(2)), "garbled"} {
			c.scan(token, map[uint8][]string{2: {id, newer}})
			require.ErrorContains(t, c.mayReplaceThird("X"), "database 2 holds "+id)
		}
		c.scan(token, map[uint8][]string{2: {newer}})
		require.NoError(t, c.mayReplaceThird("X"))
	})
}

func TestOnlyUndecidableTransactionsAreForgottenAfterQuietPeriod(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.startAfterReplacement()
		c.peers[3].replace()
		decidable, decided, undecidable := txIn(middleRange, 1), txIn(oldRange, 1), txIn(oldRange, 2)
		done := doneMsg(decided, core.Committed)
		done.Members = core.SetOf(1, 2) // database 2 has yet to commit
		c.connect(c.hello(middleRange, 1)).send(voteMsg(decidable), done, voteMsg(undecidable))
		open := func() (ids []string) {
			for _, tx := range c.status().Transactions {
				ids = append(ids, tx.ID)
			}
			return ids
		}
		require.Len(t, open(), 3)
		elapse(link.DefaultQuietPeriod - time.Second)
		require.Len(t, open(), 3)
		elapse(5 * time.Second)
		require.Equal(t, []string{link.ID(decidable, core.SetOf(1)), link.ID(decided, done.Members)},
			open())
	})
}

// The new server 1 has copied middleRange before it joined, so it abstains for that range too.
// Only server 1 knows that.
func TestAbstentionThatPeerReportsCountsAgainstQuorum(t *testing.T) {
	t.Parallel()
	for abstained, want := range []int{1, 0} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.start()
			elapse(2 * time.Second) // the server has read the list of the old server 1 to its end
			c.peers[1].replace()
			c.peers[1].script(func(request, response *link.Hello) error {
				if request.From == 1 {
					response.IDRanges, response.NumAbstained = []uint32{middleRange}, uint(abstained)
				}
				return nil
			})
			elapse(2 * time.Second)
			c.peers[3].replace()
			require.Contains(t, c.ranges(1), uint32(middleRange))
			c.connect(c.hello(middleRange, 1)).send(voteMsg(txIn(middleRange, 1)))
			elapse(3 * link.DefaultQuietPeriod)
			require.Equal(t, want, c.status().Open)
		})
	}
}

func TestReplacementListsItsAbstentions(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.config.Replace, c.peers[1].ranges = true, []uint32{oldRange, middleRange}
		c.start()
		newer := c.mustRequest(c.hello(0)).IDRange
		h := c.peers[1].hello()
		for first, want := range map[int]uint{1: 2, 2: 1, 3: 0} {
			h.From = first
			page := c.mustRequest(h)
			require.Contains(t, page.IDRanges, newer)
			require.Equal(t, want, page.NumAbstained)
		}
	})
}
