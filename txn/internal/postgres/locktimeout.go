package postgres

import (
	"context"
	"fmt"
	"math"
	"time"

	"paxoscommit/txn/internal/rm"
)

// maxLockTimeout is the largest lock_timeout that PostgreSQL accepts.
const maxLockTimeout = math.MaxInt32 * time.Millisecond

// lockLimit is the client's lock timeout in one PostgreSQL branch.
type lockLimit struct {
	millis   int64     // 0 if the client sets none
	earliest time.Time // at which it can expire
	replaced bool      // a statement may have set the application's own limit
	expired  error
}

// canExpire reports whether a lock timeout at this time would be the client's.
func (l *lockLimit) canExpire() bool {
	return l.millis > 0 && !l.replaced && !time.Now().Before(l.earliest)
}

func (t *branch) LimitLockWaits(limit time.Duration) {
	if s, _ := sessionOf(t.c); !s.hasLockTimeout {
		limit = min(max(limit, time.Millisecond), maxLockTimeout).Truncate(time.Millisecond)
		t.lockLimit = lockLimit{millis: limit.Milliseconds(), earliest: time.Now().Add(limit)}
	}
}

// restoreOwnLockTimeout restores a lock_timeout that the application has set on the session since
// the session's first use. It costs a round trip once.
func (t *branch) restoreOwnLockTimeout(ctx context.Context, own string) error {
	t.lockLimit = lockLimit{}
	if s, ok := sessionOf(t.c); ok {
		s.hasLockTimeout = true
		t.c.data()[sessionKey] = s
	}
	_, err := t.c.query(ctx, "set local lock_timeout = "+quote(own))
	return err
}

func (t *branch) LockTimeoutError(ctx context.Context, returned error) error {
	switch {
	case t.lockLimit.expired != nil:
		return fmt.Errorf("%w: %w", rm.ErrLockTimeout, t.lockLimit.expired)
	case t.exposed.Load() && t.lockLimit.canExpire() && hidesCause(t.failed) &&
		hidesCause(returned) && t.HasFailed(ctx):
		return rm.ErrMaybeLockTimeout
	}
	return nil
}

// hidesCause reports whether err conceals why a PostgreSQL transaction has failed.
func hidesCause(err error) bool { return SQLState(err) == "" || hasState(err, "25P02") }
