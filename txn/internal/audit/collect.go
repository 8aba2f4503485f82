package audit

import (
	"context"
	"slices"
	"time"
)

// collectGroup deletes expired receipts. After a while it leaves the rest to the next pass, so that
// a backlog does not delay the alarm.
func (p *pass) collectGroup(ctx context.Context, g *group) {
	if g.isPartial {
		return
	}
	for _, db := range g.writers {
		_, hasMore := db.newest[g.name]
		for begun := time.Now(); hasMore; {
			var err error
			hasMore, err = p.collectPage(ctx, g, db)
			db.fail(err)
			if hasMore && !p.isRequested && time.Since(begun) > p.config.EarlyLag {
				p.collected, hasMore = time.Time{}, false
			}
		}
	}
}

// collectPage deletes the oldest receipts of db that no audit needs (R7): each peer has checked the
// receipt, and db has checked the peer's copy. So a wrong clock cannot cause a false loss.
func (p *pass) collectPage(ctx context.Context, g *group, db *member) (hasMore bool, _ error) {
	mark := Cursor{g.name, db.Number, Expired}
	page, err := db.Page(ctx, g.name, db.cursors[mark], db.now-p.config.Retention.Microseconds(),
		p.config.PageSize)
	if err != nil {
		return false, inDatabase(db, err)
	}
	copies := map[uint8][]Receipt{}
	for _, peer := range g.writers {
		if peer == db || len(page) == 0 {
			continue
		}
		var cursors map[Cursor]Position
		err = peer.update(ctx, func() (err error) { // so that no failover takes the cursor back
			if cursors, err = peer.Cursors(ctx, g.name); err == nil {
				copies[peer.Number], err = peer.Find(ctx, g.name, idsOf(page))
			}
			return err
		})
		if err != nil {
			return false, inDatabase(peer, err)
		}
		page = cutAtUnchecked(page, page, cursors[Cursor{g.name, db.Number, Final}])
	}
	if len(page) == 0 {
		return false, nil
	}
	if err = p.recheckExpiring(ctx, g, db); err != nil {
		return false, err
	}
	listed, err := db.Listed(ctx, g.name, idsOf(page))
	if err == nil && len(listed) > 0 { // without its receipt the row would stay forever (R8)
		err = p.withdrawReappeared(ctx, db)
	}
	if err != nil {
		return false, inDatabase(db, err)
	}
	err = db.update(ctx, func() error {
		cursors, err := db.Cursors(ctx, g.name)
		for peer, receipts := range copies {
			page = cutAtUnchecked(page, receipts, cursors[Cursor{g.name, peer, Final}])
		}
		if err != nil || len(page) == 0 || !cursors[mark].Before(page[len(page)-1].Position) {
			return err // another client may be ahead
		}
		if err = db.DeleteReceipts(ctx, g.name, idsOf(page)); err != nil {
			return err
		}
		db.cursors[mark], hasMore = page[len(page)-1].Position, len(page) == p.config.PageSize
		return db.SetCursor(ctx, mark, db.cursors[mark])
	})
	return hasMore && err == nil, inDatabase(db, err)
}

// recheckExpiring checks the rows that the mark of db is about to pass. Afterward a receipt that db
// has lost would look expired, and its row true (invariant R10, mutant
// audit-expiry-hides-stale-loss).
func (p *pass) recheckExpiring(ctx context.Context, g *group, db *member) error {
	if g.rechecked.Has(db.Number) {
		return nil
	}
	g.rechecked = g.rechecked.With(db.Number)
	mark := db.cursors[Cursor{g.name, db.Number, Expired}]
	return recheck{p, g}.run(ctx, period{db, mark.At, db.now - p.config.Retention.Microseconds()})
}

// cutAtUnchecked ends page before its first transaction whose receipt in list is beyond the cursor.
func cutAtUnchecked(page, list []Receipt, cursor Position) []Receipt {
	isUnchecked := map[string]bool{}
	for _, r := range list {
		isUnchecked[r.Tx] = cursor.Before(r.Position)
	}
	if i := slices.IndexFunc(page, func(r Receipt) bool { return isUnchecked[r.Tx] }); i >= 0 {
		return page[:i]
	}
	return page
}
