package txn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"

	"paxoscommit/core"
)

// No database sees a deadlock that spans two of them, so only a lock timeout ends it. PostgreSQL
// has none by default. The client therefore sets one for each transaction over several databases,
// in the same round trip as BEGIN. An ordinary long wait must still succeed, so Do retries after
// each expiry with twice the limit, and its last attempt has none.

const (
	defaultLockTimeout = 5 * time.Second
	maxLockTimeout     = math.MaxInt32 * time.Millisecond // of PostgreSQL
	// longLockWait is the innodb_lock_wait_timeout, in seconds, above which Open warns.
	longLockWait = 10
)

var (
	// errLockTimeout marks an expiry of the client's own lock timeout.
	errLockTimeout = errors.New("lock wait exceeded Config.LockTimeout")
	// errMaybeLockTimeout marks a hidden error that has bypassed the gate, and may be such an expiry.
	errMaybeLockTimeout = errors.New("a statement on In(tx).Conn failed, perhaps because of " +
		"Config.LockTimeout")
)

// lockLimiter is a branch whose lock waits the client can limit.
type lockLimiter interface {
	// limitLockWaits is called before the first statement.
	limitLockWaits(limit time.Duration)
	// lockTimeoutError returns an error if that limit has expired, even if the application has hidden
	// the error or rolled back to a savepoint. returned is the application's error. Call it after
	// seal.
	lockTimeoutError(ctx context.Context, returned error) error
}

// lockTimeoutOf returns the limit for an attempt of Do that follows this many expiries, or 0 for
// none. The jitter lets one side of a deadlock give up first.
func (c *Config) lockTimeoutOf(attempt, expiries int) time.Duration {
	limit := c.LockTimeout
	switch {
	case limit < 0, attempt == tries:
		return 0
	case limit == 0:
		limit = defaultLockTimeout
	}
	limit = min(limit, maxLockTimeout) << expiries
	return limit + c.random(limit/4+1)
}

// lockTimeoutError returns an error if the client's lock timeout has expired in one of these.
func (t *Tx) lockTimeoutError(ctx context.Context, members core.Set, returned error) error {
	for s := members; s != 0; s &= s - 1 {
		if b, ok := t.branches[s.First()].branch.(lockLimiter); ok {
			if err := b.lockTimeoutError(ctx, returned); err != nil {
				return fmt.Errorf("database %d: %w", s.First(), err)
			}
		}
	}
	return nil
}

// isLockTimeout reports whether a lock timeout of PostgreSQL has expired. A failed NOWAIT has the
// same SQLSTATE, and messages are translated, so it looks at the routine that raised the error. The
// errors of pgx and lib/pq both have that field.
func isLockTimeout(err error) bool {
	if errors.Is(err, errLockTimeout) {
		return true
	}
	var e interface{ SQLState() string }
	if !errors.As(err, &e) || e.SQLState() != "55P03" {
		return false
	}
	fields := reflect.Indirect(reflect.ValueOf(e))
	return fields.Kind() == reflect.Struct &&
		fields.FieldByName("Routine").String() == "ProcessInterrupts"
}

// pgLockLimit is the client's lock timeout in one PostgreSQL branch.
type pgLockLimit struct {
	millis   int64     // 0 if the client sets none
	earliest time.Time // at which it can expire
	replaced bool      // a statement may have set the application's own limit
	expired  error
}

// canExpire reports whether a lock timeout at this time would be the client's.
func (l *pgLockLimit) canExpire() bool {
	return l.millis > 0 && !l.replaced && !time.Now().Before(l.earliest)
}

func (t *pgBranch) limitLockWaits(limit time.Duration) {
	if s, _ := known(t.s); !s.hasLockTimeout {
		limit = min(max(limit, time.Millisecond), maxLockTimeout).Truncate(time.Millisecond)
		t.lockLimit = pgLockLimit{millis: limit.Milliseconds(), earliest: time.Now().Add(limit)}
	}
}

// restoreOwnLockTimeout is for a limit that the application has given the session since its first
// use. It costs a round trip once.
func (t *pgBranch) restoreOwnLockTimeout(ctx context.Context, own string) error {
	t.lockLimit = pgLockLimit{}
	if s, ok := known(t.s); ok {
		s.hasLockTimeout = true
		t.s.memory()[sessionKey] = s
	}
	_, err := t.s.ask(ctx, "set local lock_timeout = "+quoted(own))
	return err
}

func (t *pgBranch) lockTimeoutError(ctx context.Context, returned error) error {
	switch {
	case t.lockLimit.expired != nil:
		return fmt.Errorf("%w: %w", errLockTimeout, t.lockLimit.expired)
	case t.exposed.Load() && t.lockLimit.canExpire() && hidesCause(t.failed) &&
		hidesCause(returned) && t.hasFailed(ctx):
		return errMaybeLockTimeout
	}
	return nil
}

// hidesCause reports whether err leaves open why a PostgreSQL transaction has failed.
func hidesCause(err error) bool { return stateOf(err) == "" || isCode(err, "25P02") }
