package postgres

import (
	"context"
	"testing"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// missingProbe is a database, after one failover, in which a branch is missing.
type missingProbe struct {
	status     string
	standbyHad bool
}

func (missingProbe) Resolve(context.Context, string, bool) (isGone, isSure bool, err error) {
	return true, false, nil
}

func (w missingProbe) Barrier(context.Context, string) (WALPosition, string, error) {
	return WALPosition{Timeline: "00000002", LSN: 9}, w.status, nil
}

func (w missingProbe) StandbyReceived(context.Context, WALPosition) (bool, error) {
	return w.standbyHad, nil
}

// TestFateOfMissingBranch checks the table in the comment of Resolver.Resolve.
func TestFateOfMissingBranch(t *testing.T) {
	before, after := WALPosition{Timeline: FirstTimeline}, WALPosition{Timeline: "00000002"}
	for name, c := range map[string]struct {
		first, listed WALPosition   // what the client has observed
		age           time.Duration // of the client
		w             missingProbe
		waits         time.Duration
		want          error
	}{
		"committed": {first: before, listed: after, w: missingProbe{status: "committed"}},
		"rolled back": {
			before, after, 0, missingProbe{status: "aborted"}, 0, rm.ErrHeuristicRollback,
		},
		"survived, committed": {before, before, 0, missingProbe{"committed", true}, 0, nil},
		"survived, rolled back": {
			before, before, 0, missingProbe{"aborted", true}, 0, rm.ErrHeuristicRollback,
		},
		"xid reused": {
			before, before, 0, missingProbe{status: "aborted"}, OwnerDelay, rm.ErrMaybeLost,
		},
		"never seen":        {first: before, waits: UnseenDelay, want: rm.ErrMaybeLostUnseen},
		"new service":       {first: after, waits: NewClientDelay},
		"failover long ago": {first: after, age: 2 * UnseenDelay},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, simtime.Run(t, func(t *testing.T) {
				var p Resolver
				if p.ObservePosition(c.first); c.listed != (WALPosition{}) {
					p.ObservePrepared("it", "7", c.listed)
				}
				time.Sleep(c.age)
				finish := func() error { return p.Resolve(t.Context(), c.w, "it", true, WALPosition{}) }
				for range c.waits / time.Second {
					err := finish()
					require.Error(t, err)
					require.NotErrorIs(t, err, rm.ErrMaybeLost)
					time.Sleep(time.Second)
				}
				require.ErrorIs(t, finish(), c.want)
			}))
		})
	}
}
