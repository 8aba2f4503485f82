package audit

import (
	"context"
	"slices"
)

// branchState is whether a writer has its part of a transaction. A higher one is better evidence.
type branchState int

const (
	lacksWork   branchState = iota + 1
	mayHaveWork             // a receipt would not have been retained
	hasRepair               // an operator has set repaired
	hasWork                 // it has the receipt, or had it until it expired
)

// holdings is what one writer has stored about some transactions.
type holdings struct {
	db       *member
	receipts map[string]int64  // their times
	rows     map[string][]Loss // losses, gaps and tombstones, by transaction
	mark     Position          // of its expired receipts
	anchor   Anchor
	horizons map[uint8]int64 // it has all receipts after these times of the other writers
}

// readHoldings returns those of each writer.
func (p *pass) readHoldings(ctx context.Context, g *group, ids []string) ([]holdings, error) {
	all := make([]holdings, len(g.writers))
	for i, db := range g.writers {
		h := &all[i]
		if err := h.read(ctx, db, g.name, ids); err != nil {
			return nil, inDatabase(db, err)
		}
		for _, peer := range g.writers {
			if peer == db {
				continue
			}
			horizon, err := p.expiryHorizon(ctx, g.name, db, peer, h.mark)
			if err != nil {
				return nil, inDatabase(peer, err)
			}
			if h.anchor.WasEmptied {
				horizon = max(horizon, peer.now-(db.now-h.anchor.At)+p.config.FinalLag.Microseconds())
			}
			h.horizons[peer.Number] = horizon
		}
	}
	return all, nil
}

// read goes against the order in which another client changes the tables. So the mark covers each
// receipt that was deleted, and each transaction that was lost behind the mark has its row.
func (h *holdings) read(ctx context.Context, db *member, g Group, ids []string) error {
	*h = holdings{
		db: db, receipts: map[string]int64{}, rows: map[string][]Loss{}, horizons: map[uint8]int64{},
	}
	receipts, err := db.Find(ctx, g, ids)
	if err != nil {
		return err
	}
	for _, r := range receipts {
		h.receipts[r.Tx] = r.At
	}
	cursors, err := db.Cursors(ctx, g)
	if err != nil {
		return err
	}
	h.mark = cursors[Cursor{g, db.Number, Expired}]
	rows, err := db.FindLosses(ctx, g, withSuspectIDs(ids))
	if err != nil {
		return err
	}
	for _, l := range rows {
		h.rows[l.transaction()] = append(h.rows[l.transaction()], l)
	}
	h.anchor, err = db.Anchor(ctx)
	return err
}

// stateOf returns the state of the writer's branch, given the rows of all writers.
//
// A row has the time of the receipt in CommittedIn, so only that database's mark tells whether the
// receipt has expired (mutants audit-withdraws-expired and audit-compares-clocks). If it had been
// lost by then, the collection would have left a row.
func (h *holdings) stateOf(tx string, rows []Loss) branchState {
	if _, ok := h.receipts[tx]; ok {
		return hasWork
	}
	if slices.ContainsFunc(h.rows[tx], Loss.isRepair) {
		return hasRepair
	}
	if len(h.rows[tx]) > 0 {
		return lacksWork
	}
	i := slices.IndexFunc(rows, func(l Loss) bool { return l.CommittedIn == h.db.Number })
	switch {
	case i < 0:
		if horizon, ok := h.horizons[rows[0].CommittedIn]; !ok || rows[0].At <= horizon {
			return mayHaveWork
		}
	case !h.mark.Before(Position{rows[i].At, tx}):
		return hasWork
	case h.anchor.hides(rows[i].At):
		return mayHaveWork
	}
	return lacksWork
}

// expiryHorizon returns a time by the clock of peer. A transaction whose receipt in peer is later
// has not expired in db, which has this mark.
//
// The mark names a transaction, and peer's receipt of that gives its time, even if a clock has
// jumped. If peer has deleted it, its own mark is a bound. If peer has lost it, the mark's age is.
// The receipts of one transaction are at most FinalLag apart (R6), which counts twice.
func (p *pass) expiryHorizon(
	ctx context.Context, g Group, db, peer *member, mark Position,
) (int64, error) {
	if mark == (Position{}) {
		return 0, nil
	}
	margin := 2 * p.config.FinalLag.Microseconds()
	copies, err := peer.Find(ctx, g, []string{mark.Tx})
	if err != nil {
		return 0, err
	}
	if len(copies) > 0 {
		return copies[0].At + margin, nil
	}
	cursors, err := peer.Cursors(ctx, g)
	return max(cursors[Cursor{g, peer.Number, Expired}].At, peer.now-(db.now-mark.At)) + margin, err
}
