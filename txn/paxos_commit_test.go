package txn

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// findFirstBranch makes a client's recovery scan find the branch of tx in database 1.
func findFirstBranch(c *Client, tx *Tx) {
	newScanner(c.dispatcher, 1).recoverBranch(c.databases.formatXID(tx.id, tx.participants, 1))
}

// awaitRest waits until a client has no transaction, operation or timer.
func awaitRest(t *testing.T, c *Client) {
	t.Helper()
	require.Eventually(t, func() bool {
		c.dispatcher.mu.Lock()
		defer c.dispatcher.mu.Unlock()
		return len(c.dispatcher.txs)+len(c.dispatcher.busy)+len(c.dispatcher.timers.armed) == 0
	}, waitTimeout, time.Millisecond, "the client repeats a message forever")
}

func TestCommitAfterOutcomeQueryAborts(t *testing.T) {
	t.Parallel()
	c, a, b := newCluster(t), &quick{n: 1}, &quick{n: 2}
	client, asker := c.open(longTimeouts, a, b), c.open(longTimeouts, &quick{n: 3})
	for _, isForgotten := range []bool{false, true} {
		for _, commits := range []bool{true, false} {
			t.Run(fmt.Sprint("forgotten=", isForgotten, ",commits=", commits), func(t *testing.T) {
				tx, err := client.Begin(limited(t), a, b)
				require.NoError(t, err)
				require.ErrorIs(t, asker.Outcome(limited(t), tx.ID()), ErrAborted)
				if isForgotten {
					require.Eventually(t, func() bool { return client.paxos.openAtServers() == "" },
						waitTimeout, 10*time.Millisecond)
					awaitRest(t, client)
				}
				if commits {
					require.ErrorIs(t, tx.Commit(limited(t)), ErrAborted)
				}
				tx.Rollback()
				awaitRest(t, client)
				require.Eventually(t, func() bool { return a.open.Load() <= 0 && b.open.Load() <= 0 },
					waitTimeout, time.Millisecond, "a branch stays open")
			})
		}
	}
}

func TestScanListsOwnBranchJustBeforeItEnds(t *testing.T) {
	t.Parallel()
	a, b := &quick{n: 1}, &quick{n: 2}
	client := newCluster(t).open(longTimeouts, a, b)
	tx, err := client.Begin(limited(t), a, b)
	require.NoError(t, err)
	require.NoError(t, tx.Commit(limited(t)))
	awaitRest(t, client)
	findFirstBranch(client, tx)
	awaitRest(t, client)
}

func TestClusterOfOneServer(t *testing.T) {
	t.Parallel()
	c, a, b := withoutServers(t), &quick{n: 1}, &quick{n: 2}
	c.addrs = []string{reserveAddress(t)}
	c.start(0)
	t.Cleanup(c.stops[0])
	client := c.open(longTimeouts, a, b)
	tx, err := client.Begin(limited(t), a, b)
	require.NoError(t, err)
	require.NoError(t, tx.Commit(limited(t)))
}

// failedOver is a database in which a client finds every branch missing after a failover.
type failedOver struct {
	*shelf
	asked   atomic.Bool
	release chan struct{} // closed when the client has waited for postgres.UnseenDelay
}

func (f *failedOver) manager() rm.Manager { return f }

func (f *failedOver) Resolve(context.Context, string, bool) error {
	f.asked.Store(true)
	<-f.release
	return rm.ErrMaybeLostUnseen
}

// TestMaybeLostOnlyIfNoServiceAccountsForBranch: a second client is told to commit a branch too.
func TestMaybeLostOnlyIfNoServiceAccountsForBranch(t *testing.T) {
	t.Parallel()
	for _, ownerCommits := range []bool{true, false} {
		t.Run(fmt.Sprint("ownerCommits=", ownerCommits), func(t *testing.T) {
			t.Parallel()
			c, a, b := newCluster(t), newShelf(1), newShelf(2)
			db, log := &failedOver{shelf: a, release: make(chan struct{})}, &logs{}
			other := c.open(func(c *Config) { longTimeouts(c); log.use(c) }, db)
			resume := make(chan struct{})
			owner := c.open(func(c *Config) {
				longTimeouts(c)
				beforePhaseTwo(func() { <-resume })(c)
			}, a, b)
			tx, err := owner.Begin(limited(t), a, b)
			require.NoError(t, err)
			done := make(chan error, 1)
			go func() { done <- tx.Commit(limited(t)) }()
			require.Eventually(t, func() bool {
				owner.dispatcher.mu.Lock()
				defer owner.dispatcher.mu.Unlock()
				return tx.outcome != 0
			}, waitTimeout, time.Millisecond)
			findFirstBranch(other, tx)
			require.Eventually(t, db.asked.Load, waitTimeout, time.Millisecond)
			want := uint64(1)
			if ownerCommits {
				want = 0
				close(resume)
				require.Eventually(t, func() bool { return owner.paxos.openAtServers() == "" },
					waitTimeout, 10*time.Millisecond)
			}
			close(db.release)
			if !ownerCommits {
				require.Eventually(t, log.has("its branch may be lost"), waitTimeout, time.Millisecond)
				close(resume)
			}
			require.NoError(t, wait(t, "Commit", done))
			awaitRest(t, other)
			require.Equal(t, want, other.Stats().MaybeLost)
			require.Zero(t, other.Stats().ByHand)
			require.Equal(t, ownerCommits, log.has("another client has reported it resolved")())
		})
	}
}

func TestServerMayAwaitBranch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		open   int
		listed link.Open
		want   bool
	}{
		"undecided":        {1, link.Open{ID: "it"}, true},
		"missing":          {1, link.Open{ID: "it", Outcome: "committed", Missing: []int{1}}, true},
		"another missing":  {1, link.Open{ID: "it", Outcome: "committed", Missing: []int{2}}, false},
		"not open":         {1, link.Open{ID: "other"}, false},
		"complete list":    {listedByServer, link.Open{ID: "other"}, false},
		"cut off the list": {listedByServer + 1, link.Open{ID: "other"}, true},
	} {
		st := &link.Status{Open: c.open, Transactions: []link.Open{c.listed}}
		require.Equal(t, c.want, mayAwait(st, "it", 1), name)
	}
	require.True(t, mayAwait(&link.Status{Open: 5}, "it", 1), "a server that stops sends no list")
	require.False(t, mayAwait(&link.Status{}, "it", 1))
}

func TestOnlyAMajorityAccountsForForeignBranch(t *testing.T) {
	t.Parallel()
	c, a, b := newCluster(t), newShelf(1), newShelf(2)
	owner, other := c.open(longTimeouts, a, b), c.open(longTimeouts, a, b)
	tx, members, err := link.ParseID(finishMany(t, owner, 1, a, b))
	require.NoError(t, err)
	m := &core.Message{Tx: tx, Members: members, To: core.Role{Kind: core.Resource, ID: 1}}
	accounts := func(c *Client) bool { return c.paxos.isAccountedFor(limited(t), m) }
	require.Eventually(t, func() bool { return accounts(other) }, waitTimeout, 10*time.Millisecond)
	require.False(t, accounts(owner), "a service that knows of no failover may have said done")
	awaitRest(t, owner)
	c.stops[1]()
	c.stops[2]()
	require.False(t, accounts(other))
}
