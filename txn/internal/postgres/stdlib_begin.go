package postgres

import (
	"context"
	"time"
)

// earlyBeginTime is how long a branch may stay open after BEGIN without running a statement.
const earlyBeginTime = time.Second

// Start leaves BEGIN to the first statement if no other branch shares the round trip.
//
// A branch without statements must not keep a transaction open for long. Otherwise a long lock wait
// in another database would run into this one's idle_in_transaction_session_timeout, and two
// transactions could each hold the last server connection of one pooler and wait for the other's
// (mutant early-begin-stays).
func (t *SQLBranch) Start(ctx context.Context, isAlone bool, timeout time.Duration) error {
	if isAlone {
		return nil
	}
	return t.calls.Run(ctx, func(ctx context.Context) error {
		err := t.begin(ctx)
		if err == nil {
			t.early = time.AfterFunc(earlyBeginTime, func() { t.undoEarlyBegin(timeout) })
		}
		return err
	})
}

// undoEarlyBegin rolls back a branch without statements. Its first statement begins it again.
func (t *SQLBranch) undoEarlyBegin(timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_ = t.calls.Run(ctx, func(ctx context.Context) error { // fails if the branch has ended
		if t.early != nil {
			t.c.rollback(ctx)
			t.state, t.early = notBegun, nil
		}
		return nil
	})
}

// noteUse is called before the application's statement reaches the session.
func (t *branch) noteUse() {
	if t.early != nil {
		t.early.Stop()
		t.early = nil
	}
}
