package txn

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// awaitRest waits until a client keeps nothing and repeats nothing.
func awaitRest(t *testing.T, c *Client) {
	t.Helper()
	require.Eventually(t, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.txs)+len(c.busy)+len(c.timers) == 0
	}, patience, time.Millisecond, "the client repeats a message forever")
}

func TestCommitAfterOutcomeWasAskedFor(t *testing.T) {
	t.Parallel()
	c, a, b := newCluster(t), &quick{n: 1}, &quick{n: 2}
	client, asker := c.open(patient, a, b), c.open(patient, &quick{n: 3})
	for _, isForgotten := range []bool{false, true} {
		for _, commits := range []bool{true, false} {
			t.Run(fmt.Sprint("forgotten=", isForgotten, ",commits=", commits), func(t *testing.T) {
				tx, err := client.Begin(limited(t), a, b)
				require.NoError(t, err)
				require.ErrorIs(t, asker.Outcome(limited(t), tx.ID()), ErrAborted)
				if isForgotten {
					require.Eventually(t, func() bool { return client.way.(*served).openAtServers() == "" },
						patience, 10*time.Millisecond)
					awaitRest(t, client)
				}
				if commits {
					require.ErrorIs(t, tx.Commit(limited(t)), ErrAborted)
				}
				tx.Rollback()
				awaitRest(t, client)
				require.Eventually(t, func() bool { return a.open.Load() <= 0 && b.open.Load() <= 0 },
					patience, time.Millisecond, "a branch stays open")
			})
		}
	}
}

func TestScanListsOwnBranchJustBeforeItEnds(t *testing.T) {
	t.Parallel()
	a, b := &quick{n: 1}, &quick{n: 2}
	client := newCluster(t).open(patient, a, b)
	tx, err := client.Begin(limited(t), a, b)
	require.NoError(t, err)
	require.NoError(t, tx.Commit(limited(t)))
	awaitRest(t, client)
	client.found(1, client.name(tx.id, tx.members, 1))
	awaitRest(t, client)
}

func TestClusterOfOneServer(t *testing.T) {
	t.Parallel()
	c, a, b := withoutServers(t), &quick{n: 1}, &quick{n: 2}
	c.addrs = []string{reserveAddress(t)}
	c.start(0)
	t.Cleanup(c.stops[0])
	client := c.open(patient, a, b)
	tx, err := client.Begin(limited(t), a, b)
	require.NoError(t, err)
	require.NoError(t, tx.Commit(limited(t)))
}

// failedOver is a database in which a service finds every branch gone after a failover.
type failedOver struct {
	*shelf
	asked   atomic.Bool
	release chan struct{} // closed when the service has waited for unseenTime
}

func (f *failedOver) finish(context.Context, string, bool) error {
	f.asked.Store(true)
	<-f.release
	return errUnseen
}

// TestMaybeLostOnlyIfNoServiceAccountsForBranch: a second service is told to commit a branch too.
func TestMaybeLostOnlyIfNoServiceAccountsForBranch(t *testing.T) {
	t.Parallel()
	for _, ownerCommits := range []bool{true, false} {
		t.Run(fmt.Sprint("ownerCommits=", ownerCommits), func(t *testing.T) {
			t.Parallel()
			c, a, b := newCluster(t), newShelf(1), newShelf(2)
			db, log := &failedOver{shelf: a, release: make(chan struct{})}, &logs{}
			other := c.open(func(c *Config) { patient(c); log.use(c) }, db)
			resume := make(chan struct{})
			owner := c.open(func(c *Config) { patient(c); atFinish(func() { <-resume })(c) }, a, b)
			tx, err := owner.Begin(limited(t), a, b)
			require.NoError(t, err)
			done := make(chan error, 1)
			go func() { done <- tx.Commit(limited(t)) }()
			require.Eventually(t, func() bool {
				owner.mu.Lock()
				defer owner.mu.Unlock()
				return tx.outcome != 0
			}, patience, time.Millisecond)
			other.found(1, other.name(tx.id, tx.members, 1))
			require.Eventually(t, db.asked.Load, patience, time.Millisecond)
			want := uint64(1)
			if ownerCommits {
				want = 0
				close(resume)
				require.Eventually(t, func() bool { return owner.way.(*served).openAtServers() == "" },
					patience, 10*time.Millisecond)
			}
			close(db.release)
			if !ownerCommits {
				require.Eventually(t, log.has("its branch may be lost"), patience, time.Millisecond)
				close(resume)
			}
			require.NoError(t, wait(t, "Commit", done))
			awaitRest(t, other)
			require.Equal(t, want, other.Stats().MaybeLost)
			require.Zero(t, other.Stats().ByHand)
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
		"not open":         {1, link.Open{ID: "other", Seconds: 90}, false},
		"cut off the list": {2, link.Open{ID: "other", Seconds: 90}, true},
		"others are young": {2, link.Open{ID: "other", Seconds: 1}, false},
	} {
		st := &link.Status{Open: c.open, Transactions: []link.Open{c.listed}}
		require.Equal(t, c.want, mayAwait(st, "it", 1), name)
	}
}
