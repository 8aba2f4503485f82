package txn

import (
	"testing"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// TestUnseenLostBranchIsNotAcknowledged: a failover loses a prepared branch. A client that has
// never seen it is told to commit it too. If that one reported success, no caller would learn of
// the loss.
func TestUnseenLostBranchIsNotAcknowledged(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		s, stop := newSimSubject(false)
		const name = "px1_conform_a"
		other := newSimPool(s.simDB, s.h, 2)
		look := func() {
			_, err := other.Recover(limited(t), time.Hour, xid.PaxosPrefix)
			require.NoError(t, err)
		}
		look()
		require.NoError(t, other.Resolve(limited(t), name, true), "it has been committed before")
		b := preparedAdd(t, s, "a")
		s.simDB.mu.Lock()
		s.startTimeline(0)
		s.simDB.mu.Unlock()
		require.Error(t, b.Resolve(limited(t), true))
		require.Error(t, other.Resolve(limited(t), name, true), "before it has looked")
		look()
		time.Sleep(postgres.OwnerDelay)
		require.ErrorIs(t, b.Resolve(limited(t), true), rm.ErrMaybeLost)
		require.NotErrorIs(t, other.Resolve(limited(t), name, true), rm.ErrMaybeLost,
			"the first one says so")
		require.Error(t, other.Resolve(limited(t), name, true))
		time.Sleep(time.Minute)
		require.ErrorIs(t, other.Resolve(limited(t), name, true), rm.ErrMaybeLost,
			"the first one is dead")
		require.NoError(t, other.Resolve(limited(t), name, false), "an abort loses nothing")
		other.end()
		other.Close()
		require.NoError(t, stop())
	}))
}

// TestLostBranchIsDetectedAfterSecondFailover: the first failover loses the branch. Then the WAL
// grows past its LSN, and a standby that has all of it is promoted. That standby does not have the
// branch.
func TestLostBranchIsDetectedAfterSecondFailover(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		s, stop := newSimSubject(false)
		takeOver := func(records int) {
			s.simDB.mu.Lock()
			defer s.simDB.mu.Unlock()
			s.startTimeline(records)
		}
		b := preparedAdd(t, s, "a")
		takeOver(0)
		for range 3 {
			other := opened(t, s, "b")
			require.NoError(t, s.add(other, 2, 1))
			require.NoError(t, other.CommitOnePhase(limited(t)))
		}
		takeOver(3)
		require.Error(t, b.Resolve(limited(t), true))
		time.Sleep(postgres.OwnerDelay)
		require.ErrorIs(t, b.Resolve(limited(t), true), rm.ErrMaybeLost)
		require.NoError(t, stop())
	}))
}

// TestUnreplicatedResponseIsNotTrusted: PostgreSQL reports success if the wait for a standby is
// canceled. That must not count, because the standby may be promoted.
func TestUnreplicatedResponseIsNotTrusted(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		s, stop := newSimSubject(false)
		leave := func() {
			s.w.Begin(simtime.Fault{
				Kind: "cut", Who: []string{s.host(), s.standbyName()}, For: 10 * time.Second,
			})
		}
		leave()
		b := opened(t, s, "a")
		require.NoError(t, s.add(b, 1, 1))
		err := b.Prepare(limited(t))
		require.Error(t, err)
		require.False(t, rm.IsRolledBack(err), "it is prepared here")
		_, err = s.Recover(limited(t), 0, xid.PaxosPrefix)
		require.Error(t, err, "what it shows may be gone after a failover")
		time.Sleep(10 * time.Second)
		require.Len(t, listed(t, s), 1)
		leave()
		require.Error(t, b.Resolve(limited(t), true))
		require.Error(t, b.Resolve(limited(t), true), "it is committed, but the standby does not know")
		time.Sleep(10 * time.Second)
		require.NoError(t, b.Resolve(limited(t), true))
		require.Equal(t, 1, s.sum(t))
		require.NoError(t, stop())
	}))
}

// TestNewServiceLetsOwnerReportLoss: it has started after the failover, so it cannot know of it.
func TestNewServiceLetsOwnerReportLoss(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		s, stop := newSimSubject(false)
		const name = "px1_conform_a"
		b := preparedAdd(t, s, "a")
		s.simDB.mu.Lock()
		s.startTimeline(0)
		s.simDB.mu.Unlock()
		newcomer := newSimPool(s.simDB, s.h, 2)
		require.NoError(t, newcomer.CheckRecovery(limited(t), false))
		require.Error(t, b.Resolve(limited(t), true))
		require.ErrorIs(t, newcomer.Resolve(limited(t), name, true), rm.ErrFateUnknown)
		time.Sleep(postgres.OwnerDelay)
		require.ErrorIs(t, s.Resolve(limited(t), name, true), rm.ErrMaybeLost, "also without its branch")
		// If the owner has crashed, a client that has seen the failover reports now.
		time.Sleep(postgres.UnseenDelay)
		require.ErrorIs(t, newcomer.Resolve(limited(t), name, true), rm.ErrFateUnknown)
		time.Sleep(postgres.NewClientDelay - postgres.UnseenDelay)
		require.NoError(t, newcomer.Resolve(limited(t), name, true))
		newcomer.end()
		newcomer.Close()
		require.NoError(t, stop())
	}))
}

// TestBranchThatSurvivedFailoverIsNotReportedLost: a client has seen it prepared, and another one
// commits it on the new primary.
func TestBranchThatSurvivedFailoverIsNotReportedLost(t *testing.T) {
	for name, seenAgain := range map[string]bool{"seen again": true, "the standby had it": false} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, simtime.Run(t, func(t *testing.T) {
				s, stop := newSimSubject(false)
				b, other := preparedAdd(t, s, "a"), newSimPool(s.simDB, s.h, 2)
				scan := func() {
					names, err := other.Recover(limited(t), 0, xid.PaxosPrefix)
					require.NoError(t, err)
					require.Len(t, names, 1)
				}
				scan()
				s.simDB.mu.Lock()
				s.startTimeline(1)
				if seenAgain {
					s.replayed = 0 // it was restarted, so its position proves nothing
				}
				s.simDB.mu.Unlock()
				if seenAgain {
					scan()
				}
				require.NoError(t, b.Resolve(limited(t), true))
				require.NoError(t, other.Resolve(limited(t), "px1_conform_a", true))
				other.end()
				other.Close()
				require.NoError(t, stop())
			}))
		})
	}
}
