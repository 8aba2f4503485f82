package audit

import (
	"context"
	"errors"

	"paxoscommit/core"
)

// FindAbsentWriters returns the writers of an in-doubt transaction that hold no prepared branch, if
// the receipts prove that none of them has committed. A commit would then split the transaction.
// It returns none if it cannot tell, as for a transaction without receipts.
func (a *Auditor) FindAbsentWriters(ctx context.Context, tx string, prepared core.Set) core.Set {
	p := &pass{Auditor: a}
	p.connect(ctx)
	defer p.inAll(func(db *member) { db.close() })
	for _, g := range p.findGroups(ctx) {
		if len(g.writers) < g.name.Writers().Len() {
			continue
		}
		for _, holder := range g.writers {
			if prepared.Has(holder.Number) && holder.hasPreparedReceipt(ctx, g.name, tx) {
				return provenAbsent(ctx, g, holder, tx, prepared)
			}
		}
	}
	return 0
}

// hasPreparedReceipt reports whether a prepared branch names these writers. Its receipt is
// invisible, but blocks a probe. A probe for another key shows that nothing else does.
func (db *member) hasPreparedReceipt(ctx context.Context, g Group, tx string) bool {
	err := db.probe(ctx, g, tx)
	return err != nil && !errors.Is(err, ErrPresent) && !errors.Is(err, ErrBusy) &&
		db.probe(ctx, g, suspectID(tx)) == nil
}

func (db *member) probe(ctx context.Context, g Group, tx string) error {
	return db.update(ctx, func() error { return db.Probe(ctx, g, []string{tx}) })
}

// provenAbsent needs no clock. The final cursors of holder cannot have passed a transaction that it
// holds prepared (R6), so a receipt can have been deleted only if a mark or an anchor is beyond
// them.
func provenAbsent(
	ctx context.Context, g *group, holder *member, tx string, prepared core.Set,
) (absent core.Set) {
	for _, db := range g.writers {
		if prepared.Has(db.Number) {
			continue
		}
		var h holdings
		if h.read(ctx, db, g.name, []string{tx}) != nil || len(h.receipts)+len(h.rows) > 0 {
			return 0
		}
		checked := holder.cursors[Cursor{g.name, db.Number, Final}]
		if checked.Before(h.mark) || h.anchor.hides(checked.At) || db.probe(ctx, g.name, tx) != nil {
			return 0
		}
		absent = absent.With(db.Number)
	}
	return absent
}
