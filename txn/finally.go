package txn

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"paxoscommit/core"
)

// Finally registers the last statements of the transaction, which use only db. Commit, or Do, calls
// f; Rollback does not. If f returns an error or panics, the transaction aborts, and Commit returns
// ErrAborted together with that error.
//
// If db is the last resource, f runs while the other databases prepare. That saves one round trip,
// and a row that f writes stays locked for one round trip instead of two. db then counts as
// written, and f's context ends after Config.Grace: f must use it, because the others hold their
// locks until f returns. If f fails that late, Do tries again.
//
// Otherwise f runs before any database prepares, with the context of Commit. That is the case with
// servers, if no other database is known to be written, after In(tx).Conn of another database, and
// in later attempts of Do.
//
// In either case the other branches end before f runs: their handles return errors, and asking for
// one aborts the transaction. Finally returns an error, and the transaction can only abort, if db
// is not part of it or Finally was called before.
func (t *Tx) Finally(db Database, f func(ctx context.Context) error) error {
	var err error
	switch {
	case t.over && !t.final.isRunning():
		return errOver
	case db == nil || f == nil:
		err = errors.New("txn: Finally needs a database and a function")
	case !t.has(bare(db)):
		err = fmt.Errorf("txn: Finally names database %d, which is not part of the transaction: "+
			"name it in Begin or Do", db.number())
	case t.final.f != nil:
		err = errors.New("txn: Finally was called twice: put all last statements into one function")
	default:
		t.final.f, t.final.in = f, core.SetOf(uint8(db.number()))
	}
	t.final.forbid(err)
	return err
}

// finalWork is what Finally has registered.
type finalWork struct {
	f        func(context.Context) error
	in       core.Set // its database, or empty
	isSerial bool     // f must not overlap with the prepares

	running atomic.Bool
	misuse  atomic.Pointer[error] // the first one
}

func (w *finalWork) isRunning() bool { return w.running.Load() }

// forbid makes the transaction abort with err, unless that is nil.
func (w *finalWork) forbid(err error) {
	if err != nil {
		w.misuse.CompareAndSwap(nil, &err)
	}
}

func (w *finalWork) err() error {
	if err := w.misuse.Load(); err != nil {
		return *err
	}
	return nil
}

// noteHandle is called when the application asks for a handle. f could hide the errors of an ended
// branch, and the transaction would commit without that work.
func (w *finalWork) noteHandle(rm uint8) {
	if w.isRunning() && !w.in.Has(rm) {
		w.forbid(fmt.Errorf("the function of Finally may use only database %d, and has asked for "+
			"database %d: move those statements before it", w.in.First(), rm))
	}
}

var (
	errCommitInFinally = errors.New("txn: Commit is called inside the function of Finally: " +
		"return nil instead")
	errFinallyPanicked = errors.New("the function of Finally has panicked")
	errFinallyTooSlow  = errors.New("the function of Finally has exceeded Config.Grace")
)

// runFinally calls f with limited, and seals its branch. It returns what Commit reports if the
// transaction must abort. It touches no other branch, because those may be preparing.
func (t *Tx) runFinally(ctx, limited context.Context) error {
	err := func() error {
		t.final.running.Store(true)
		defer t.final.running.Store(false)
		return t.final.f(limited)
	}()
	switch misuse := t.final.err(); {
	case misuse != nil && err != nil:
		err = fmt.Errorf("%w: %w", misuse, err)
	case misuse != nil:
		err = misuse
	case err == nil:
		err = t.sealForCommit(ctx, t.final.in)
	}
	if err == nil && t.retriesLockTimeouts && t.lockTimeoutError(ctx, t.final.in, nil) != nil {
		err = errors.New("the function of Finally has hidden that")
	}
	if err != nil {
		return aborted(t.diagnose(ctx, t.final.in, err))
	}
	return nil
}

// canOverlap reports whether f may run while the other databases prepare.
//
// With servers f's database prepares too, so an overlap would gain nothing. If the others have only
// read, a one-phase commit is cheaper, and allows NOTIFY. And no gate would keep f from using
// another branch's exposed connection during its PREPARE (mutant finally-overlaps-exposed).
func (t *Tx) canOverlap() bool {
	if t.final.f == nil || t.final.isSerial || !isServerless(t.id) ||
		!decides(t.members, t.final.in.First()) {
		return false
	}
	others := t.members &^ t.final.in
	for s := others; s != 0; s &= s - 1 {
		if b, ok := t.branches[s.First()].branch.(interface{ isExposed() bool }); ok && b.isExposed() {
			return false
		}
	}
	return t.withActivity(others, written) != 0
}

// commitOverlapped starts the protocol, and runs f meanwhile. To the state machine the last
// resource is merely slow. If recovery aborts the transaction first, its abort record fences the
// decision.
func (t *Tx) commitOverlapped(ctx context.Context) error {
	last := t.branches[t.final.in.First()]
	last.loan = &loan{returned: make(chan struct{}), veto: aborted(errFinallyPanicked)}
	if err := t.startProtocol(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, t.client.config.Grace)
	defer cancel()
	isSlow := false
	func() {
		defer t.returnLoan(last.loan)
		last.loan.veto = t.runFinally(ctx, limited)
		isSlow = limited.Err() != nil && ctx.Err() == nil
	}()
	err := last.loan.veto // if there is one, the outcome is known without the protocol
	if err == nil {
		err = t.awaitOutcome(ctx)
	}
	if isSlow && errors.Is(err, ErrAborted) {
		return fmt.Errorf("%w (%w)", err, errFinallyTooSlow)
	}
	return err
}

// loan lends the last resource's branch to f while the protocol runs.
//
// Invariant: the protocol does not touch the branch before f has returned, and does not commit it
// after a veto. Otherwise it would commit a part of f's work (mutants finally-not-awaited and
// finally-veto-ignored).
type loan struct {
	returned chan struct{}
	veto     error // valid once returned is closed
	mustEnd  bool  // the client has given the branch up meanwhile; guarded by Client.mu
}

func (l *loan) isOut() bool {
	select {
	case <-l.returned:
		return false
	default:
		return true
	}
}

// returnLoan lets the protocol go on. After a veto it waits for the rollback, as rollbackSoon does.
func (t *Tx) returnLoan(l *loan) {
	t.client.mu.Lock()
	if close(l.returned); l.mustEnd {
		t.leave(t.final.in.First())
	}
	t.client.mu.Unlock()
	if l.veto != nil {
		select {
		case <-t.finished:
		case <-t.client.ended:
		case <-time.After(time.Second):
		}
	}
}

// awaitFinally returns when a job may use the branch, which is nil for an orphaned transaction.
func (b *branchState) awaitFinally() {
	if b != nil && b.loan != nil {
		<-b.loan.returned
	}
}

// decide is branch.decide, unless the function of Finally has failed.
func (b *branchState) decide(ctx context.Context, tx core.TxID) error {
	if b.loan != nil && b.loan.veto != nil {
		_ = b.rollback(ctx) // a session that ends rolls back too
		return refused(b.loan.veto)
	}
	return b.branch.decide(ctx, tx)
}
