//go:build unix

package server

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// abortByQuery has acceptor 1 answer the ballot that a query about tx starts. The query names
// database 1, or else comes from that acceptor, which knows no participants.
func (c *scriptedCluster) abortByQuery(tx core.TxID, isFromClient bool) {
	peer, all := c.connect(c.peers[1].hello()), core.FullSet(core.MaxRMs)
	query := message(core.MsgQuery, acceptorRole(1), leaderRole(2), tx)
	query.Members = all
	if isFromClient {
		c.connect(c.hello(otherRange)).send(queryMsg(tx))
	} else {
		peer.send(query)
	}
	elapse(1600 * time.Millisecond)
	promise, accepted := query, query
	promise.Type, promise.MBal = core.MsgPhase1b, link.NewLayout(3).NextBallot(2, 0)
	accepted.Type, accepted.Bal, accepted.Votes.Aborted = core.MsgPhase2b, promise.MBal, all
	peer.send(promise)
	peer.send(accepted)
	elapse(5 * time.Second)
	require.Equal(c.t, 1, c.status().Aborted)
}

const otherRange = 1

func TestAbortByQueryAwaitsDatabasesThatMayHoldBranch(t *testing.T) {
	t.Parallel()
	owner := link.Hello{IDRange: oldRange, Reaches: core.SetOf(2, 3)}
	other := link.Hello{IDRange: otherRange, Reaches: core.SetOf(5)}
	third := link.Hello{IDRange: otherRange, Reaches: core.SetOf(6)}
	withID, retiring := other, other
	withID.DatabaseIDs, retiring.Retired = map[uint8]string{5: "orders"}, other.Reaches
	for name, tc := range map[string]struct {
		earlier      []link.Hello // clients that have disconnected
		restarts     bool         // after that
		isFromClient bool
		named        core.Set // by the listed ID
		want         []int    // awaited
	}{
		"of the owner":          {[]link.Hello{owner, other}, false, true, 1, []int{2, 3}},
		"of the query":          {nil, false, true, 1, []int{1}},
		"of any client":         {[]link.Hello{other}, false, false, link.AnyDatabases, []int{5}},
		"of all clients":        {[]link.Hello{other, third}, false, true, 1, []int{1, 5, 6}},
		"on record":             {[]link.Hello{withID}, true, true, 1, []int{1, 5}},
		"but not a retired one": {[]link.Hello{withID, retiring}, false, true, 1, []int{1}},
		"and no other":          {nil, false, false, 0, nil},
	} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.peers[1].ranges = []uint32{otherRange, oldRange}
			c.start()
			for _, earlier := range tc.earlier {
				h := c.hello(earlier.IDRange)
				h.Reaches, h.DatabaseIDs, h.Retired = earlier.Reaches, earlier.DatabaseIDs, earlier.Retired
				c.connect(h).close()
			}
			if tc.restarts {
				c.restart()
			}
			tx := txIn(oldRange, 1)
			c.abortByQuery(tx, tc.isFromClient)
			if tc.want == nil {
				require.Zero(t, c.status().Open, name)
				return
			}
			open := c.status().Transactions
			require.Len(t, open, 1, name)
			require.Equal(t, tc.want, open[0].Missing, name)
			_, named, err := link.ParseID(open[0].ID)
			require.NoError(t, err)
			require.Equal(t, tc.named, named, name)
			require.True(t, open[0].Provisional, name)
			require.Empty(t, open[0].Databases, name)
		})
	}
}

// A leader that learns the abort from a database sends nothing until its next retry.
func TestStatusNamesNoUnusedDatabaseBeforeFirstRetry(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.peers[1].ranges = []uint32{oldRange}
		c.start()
		done := message(core.MsgDone, core.Role{Kind: core.RM, ID: 1}, leaderRole(2), txIn(oldRange, 1))
		done.Val, done.Members = core.Aborted, link.AnyDatabases
		h := c.hello(oldRange)
		h.Reaches = core.SetOf(1, 2)
		c.connect(h).send(done)
		elapse(10 * time.Millisecond)
		require.Equal(t, []link.Open{{
			ID: link.ID(done.Tx, link.AnyDatabases), Outcome: "aborted", Databases: []int{},
			Missing: []int{2}, Provisional: true,
		}}, c.status().Transactions)
	})
}

func TestIntroductionIsCheckedAndRecordedAsAHandshakeIs(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.peers[1].ranges = []uint32{otherRange}
		c.start()
		db := link.Introduction{Number: 5, Name: "orders"}
		introduce := func(ids string) error {
			h := c.hello(0)
			db.IDs = ids
			return c.dialer().Introduce(t.Context(), h.Cluster, h.Servers, db)
		}
		h := c.hello(otherRange, 5)
		h.DatabaseIDs = map[uint8]string{5: "old"}
		user := c.connect(h)
		require.ErrorContains(t, introduce("new old"), "the one that other services use")
		user.close()
		h.Retired = h.Reaches
		c.connect(h).close()
		for _, db.IsFinal = range []bool{false, true} {
			require.Empty(t, c.status().Databases)
			require.ErrorContains(t, introduce("new"), "belongs to another database")
			require.NoError(t, introduce("old"))
		}
		c.restart()
		require.Equal(t, []int{5}, c.status().Databases, "it is no longer retired")
	})
}

func TestReachedDatabasesNeedBoundedMemory(t *testing.T) {
	var r reachedDatabases
	for i := range uint32(maxRangesReached + 1) {
		r.add(&link.Hello{IDRange: i, Reaches: core.SetOf(1)})
	}
	require.LessOrEqual(t, len(r.byRange), maxRangesReached)
	require.Equal(t, core.SetOf(1), r.byRange[maxRangesReached])
}
