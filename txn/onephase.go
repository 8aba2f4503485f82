package txn

import (
	"context"
	"fmt"
	"sync/atomic"

	"paxoscommit/core"
)

// activity is what a sealed branch knows of its writes without asking its database.
type activity int

const (
	unused       activity = iota + 1 // it has run no statement
	maybeWritten                     // branch.wrote finds out
	written                          // or it may be unable to commit
)

// withActivity returns the members that have this activity. A branch that does not track it counts
// as maybeWritten.
func (t *Tx) withActivity(members core.Set, want activity) (set core.Set) {
	for s := members; s != 0; s &= s - 1 {
		has := maybeWritten
		if b, ok := t.branches[s.First()].branch.(interface{ activity() activity }); ok {
			has = b.activity()
		}
		if has == want {
			set = set.With(s.First())
		}
	}
	return set
}

// writers returns the members that may have something to commit. It asks their databases in one
// round trip, and only if the answers can change how the transaction commits.
func (t *Tx) writers(ctx context.Context) core.Set {
	sure, unsure := t.withActivity(t.members, written), t.withActivity(t.members, maybeWritten)
	if t.named || sure.Len() > 1 || (sure|unsure).Len() < 2 {
		return sure | unsure
	}
	var found atomic.Uint64
	_ = each(unsure, func(rm uint8) error {
		if t.branches[rm].wrote(ctx) {
			found.Or(uint64(core.SetOf(rm)))
		}
		return nil
	})
	return sure | core.Set(found.Load())
}

// commitOnePhase commits without preparing, because at most one database was written.
//
// Invariant: the writer's COMMIT is the commit point, and a branch without writes ends as the
// writer did, after it. Such a branch can still have effects: it may hold an advisory or table lock
// that guards the write, or have queued a NOTIFY (mutant readers-commit-first). branch.wrote has
// checked that it has not failed.
//
// A serializable branch is the exception. Its COMMIT may report that its reads were invalid, so it
// commits before the writer (mutant reader-ignored).
func (t *Tx) commitOnePhase(ctx context.Context, writer core.Set) error {
	var before, after core.Set
	idle := t.withActivity(t.members, unused)
	for s := t.members &^ writer &^ idle; s != 0; s &= s - 1 {
		if rm := s.First(); t.branches[rm].commitsFirst() {
			before = before.With(rm)
		} else {
			after = after.With(rm)
		}
	}
	if writer == 0 && after != 0 { // one of them serves as the commit point
		writer = core.SetOf(after.First())
		after &^= writer
	}
	commit := func(rm uint8) error {
		if idle.Has(rm) { // it may have to undo an early BEGIN, which shares the writer's round trip
			_ = t.endBranches(ctx, core.SetOf(rm), rollbackBranch)
		} else if err := t.branches[rm].commit(ctx); err != nil {
			return fmt.Errorf("database %d: %w", rm, err)
		}
		return nil
	}
	if err := each(before, commit); err != nil {
		t.giveBack(t.rollbackSoon(ctx, writer|after|idle))
		return aborted(err)
	}
	err := each(writer|idle, commit)
	if err == nil {
		t.commitReaders(ctx, after)
		t.giveBack(nil)
		return nil
	}
	_ = t.rollbackSoon(ctx, after) // they have not used their names
	if isRefused(err) {
		t.giveBack(nil)
		return aborted(err)
	}
	t.giveBack(err)
	t.id = core.TxID{} // giveBack has aborted the id, but the work may be committed
	return &UnknownError{Err: err}
}

// commitReaders commits branches without writes after the commit point. It only logs their errors:
// the transaction is committed, so an error would be false, and a retry would apply it twice.
func (t *Tx) commitReaders(ctx context.Context, readers core.Set) {
	_ = t.endBranches(ctx, readers, func(ctx context.Context, rm uint8, b branch) error {
		if err := b.commit(ctx); err != nil {
			t.client.log.Warn("transaction committed, but a branch without writes failed to commit: "+
				"its locks may have ended early, and its notifications may be lost",
				"database", rm, "err", err)
		}
		return nil
	})
}
