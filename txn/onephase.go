package txn

import (
	"context"
	"fmt"
	"sync/atomic"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
)

// withActivity returns the branches in set that have this activity.
func (t *Tx) withActivity(set core.Set, want rm.Activity) (found core.Set) {
	for s := set; s != 0; s &= s - 1 {
		has := rm.Written
		if b, ok := t.branches[s.First()].Branch.(rm.WriteTracker); ok {
			has = b.Activity()
		}
		if has == want {
			found = found.With(s.First())
		}
	}
	return found
}

// tracker returns a branch whose activity is not rm.Written.
func (t *Tx) tracker(num uint8) rm.WriteTracker { return t.branches[num].Branch.(rm.WriteTracker) }

// writers returns the participants that may have something to commit. It asks their databases in
// one round trip, and only if the results can change how the transaction commits.
func (t *Tx) writers(ctx context.Context) core.Set {
	sure := t.withActivity(t.participants, rm.Written)
	unsure := t.withActivity(t.participants, rm.MaybeWritten)
	if t.idIsKnown || sure.Len() > 1 || (sure|unsure).Len() < 2 {
		return sure | unsure
	}
	ctx, cancel := context.WithTimeout(ctx, t.client.config.AnswerTime) // as for a prepare
	defer cancel()
	var found atomic.Uint64
	_ = each(unsure, func(num uint8) error {
		if t.tracker(num).Wrote(ctx) {
			found.Or(uint64(core.SetOf(num)))
		}
		return nil
	})
	return sure | core.Set(found.Load())
}

// mustPrepare reports whether the only writer must not commit in one phase, because a crash could
// leave its branch prepared, and recovery would roll that back (T20, mutant reverted-one-phase).
func (t *Tx) mustPrepare(writer core.Set) bool {
	if writer == 0 {
		return false
	}
	return t.client.databases.revertsOnePhase(writer.First()) &&
		(t.client.config.hasServers() || writer.First() != lastResourceOf(t.participants))
}

// commitOnePhase commits without preparing, because at most one database was written.
//
// Invariant T12: the writer's COMMIT is the commit point, and each read-only branch then commits or
// rolls back to match the writer. Such a branch can still have effects: it may hold an advisory or
// table lock that guards the write, or have queued a NOTIFY (mutant readers-commit-first).
// rm.WriteTracker.Wrote has checked that it has not failed.
//
// A serializable branch is the exception. Its COMMIT may report that its reads were invalid, so it
// commits before the writer (mutant reader-ignored).
func (t *Tx) commitOnePhase(ctx context.Context, writer core.Set) error {
	if !t.client.dispatcher.enterOnePhase() {
		return t.abort(ctx, ErrClosed)
	}
	defer t.client.dispatcher.leaveOnePhase()
	var before, after core.Set
	idle := t.withActivity(t.participants, rm.Unused)
	for s := t.participants &^ writer &^ idle; s != 0; s &= s - 1 {
		if num := s.First(); t.tracker(num).CommitsFirst() {
			before = before.With(num)
		} else {
			after = after.With(num)
		}
	}
	if writer == 0 && after != 0 { // one of them serves as the commit point
		writer = core.SetOf(after.First())
		after &^= writer
	}
	commit := func(num uint8) error {
		if idle.Has(num) { // it may have to undo an early BEGIN, which shares the writer's round trip
			_ = t.endBranches(ctx, core.SetOf(num), rollbackBranch)
		} else if err := t.commitBranch(ctx, num, t.branches[num].Branch); err != nil {
			return fmt.Errorf("database %d: %w", num, err)
		}
		return nil
	}
	if err := each(before, commit); err != nil {
		t.releaseID(t.rollbackBriefly(ctx, writer|after|idle))
		return aborted(err)
	}
	err := each(writer|idle, commit)
	if err == nil {
		t.commitReaders(ctx, after)
		t.releaseID(nil)
		return nil
	}
	_ = t.rollbackBriefly(ctx, after) // they have not used their XIDs
	switch {
	case rm.IsRollingBack(err): // the next transaction could not start with this XID
		t.releaseID(err)
		return aborted(err)
	case rm.IsRolledBack(err):
		t.releaseID(nil)
		return aborted(err)
	}
	t.releaseID(err)
	t.id = core.TxID{} // releaseID has aborted the ID, but the work may be committed
	return &UnknownError{Err: err}
}

func (t *Tx) commitBranch(ctx context.Context, num uint8, b rm.Branch) error {
	var s *span
	if t.trace != nil { // ctx may lack the values of Commit's context
		_, s = t.client.dispatcher.tracer.start(t.trace.commit.ctx,
			Event{Phase: PhaseCommitOnePhase, Database: int(num)})
	}
	err := b.CommitOnePhase(ctx)
	s.end(err)
	return err
}

// commitReaders commits read-only branches after the commit point. It only logs their errors: the
// transaction is committed, so an error would be false, and a retry would apply it twice.
func (t *Tx) commitReaders(ctx context.Context, readers core.Set) {
	_ = t.endBranches(ctx, readers, func(ctx context.Context, num uint8, b rm.Branch) error {
		if err := t.commitBranch(ctx, num, b); err != nil {
			t.client.config.Log.Warn("transaction committed, but a branch without writes failed to "+
				"commit: its locks may have ended early, and its notifications may be lost",
				"database", num, "err", err)
		}
		return nil
	})
}
