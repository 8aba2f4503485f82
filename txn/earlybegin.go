package txn

import (
	"context"
	"fmt"
	"time"

	"paxoscommit/core"
)

// starter is a branch that needs a round trip of its own to begin, because database/sql cannot send
// BEGIN or XA START together with a statement.
type starter interface {
	// start begins the branch before the application has it. isAlone says that no other branch of the
	// transaction is a starter. answerTime limits what start leaves to run later.
	start(ctx context.Context, isAlone bool, answerTime time.Duration) error
}

// startBranches begins all starters in one round trip, before the transaction holds any lock.
func (t *Tx) startBranches(ctx context.Context) error {
	var starters core.Set
	for s := t.members; s != 0; s &= s - 1 {
		if _, ok := t.branches[s.First()].branch.(starter); ok {
			starters = starters.With(s.First())
		}
	}
	return each(starters, func(rm uint8) error {
		b := t.branches[rm].branch.(starter)
		if err := b.start(ctx, starters.Len() == 1, t.client.config.AnswerTime); err != nil {
			return fmt.Errorf("database %d: %w", rm, err)
		}
		return nil
	})
}

// earlyBeginTime is how long a PostgreSQL branch stays begun without a statement.
const earlyBeginTime = time.Second

// start leaves BEGIN to the first statement if no other branch shares the round trip.
//
// Invariant: a branch without statements holds nothing for long. Otherwise a long lock wait in
// another database would run into this one's idle_in_transaction_session_timeout, and two
// transactions could each hold the last server connection of one pooler and wait for the other's
// (mutant early-begin-stays).
func (t *PostgresTx) start(ctx context.Context, isAlone bool, answerTime time.Duration) error {
	if isAlone {
		return nil
	}
	return t.sqlHandle.gate.Run(ctx, func(ctx context.Context) error {
		err := t.begin(ctx)
		if err == nil {
			t.early = time.AfterFunc(earlyBeginTime, func() { t.undoEarlyBegin(answerTime) })
		}
		return err
	})
}

// undoEarlyBegin rolls back a branch without statements. Its first statement begins it again.
func (t *PostgresTx) undoEarlyBegin(answerTime time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	_ = t.sqlHandle.gate.Run(ctx, func(ctx context.Context) error { // fails if the branch has ended
		if t.early != nil {
			t.s.undo(ctx)
			t.state, t.early = pgNotBegun, nil
		}
		return nil
	})
}

// noteUse is called before the application's statement reaches the session.
func (t *pgBranch) noteUse() {
	if t.early != nil {
		t.early.Stop()
		t.early = nil
	}
}
