package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Anchor says since when a database has all its receipts (invariant R11).
type Anchor struct {
	// At is by the database's clock. It is 0 in tables that a version without anchors has created.
	At int64
	// WasEmptied means that earlier receipts were deleted without their work. Otherwise there were
	// none, because Config.Receipts was off.
	WasEmptied bool
}

// hides reports whether a receipt of this time may be missing although its work is not.
func (a Anchor) hides(at int64) bool { return a.WasEmptied && at <= a.At }

const reasonOldBackup = "the backup is older than Config.Receipts, so earlier losses are not listed"

func reasonEmptied(db *member) string {
	return fmt.Sprintf("a table of receipts was emptied in database %d, so its earlier transactions "+
		"cannot be audited", db.Number)
}

// applyAnchor lists a gap if one of the missing receipts is older than the anchor of db, and
// returns those that show a loss. It reads the anchor anew, because the table may have been emptied
// since the survey (mutant audit-trusts-emptied-table).
func (s sweep) applyAnchor(ctx context.Context, missing []Receipt) ([]Receipt, error) {
	anchor, err := s.db.Anchor(ctx)
	if err != nil {
		return nil, err
	}
	if anchor.At == 0 {
		return missing, nil
	}
	id := gapID(s.peer.Number, anchor.At)
	until, err := s.anchorInPeer(ctx, anchor, id)
	if err != nil {
		return nil, err
	}
	isOlder := func(r Receipt) bool { return r.At <= until }
	switch {
	case !slices.ContainsFunc(missing, isOlder):
		return missing, nil
	case anchor.WasEmptied:
		return slices.DeleteFunc(missing, isOlder), s.listGapAs(ctx, id, until, reasonEmptied(s.db))
	default:
		return missing, s.listGapAs(ctx, id, until, reasonOldBackup)
	}
}

// anchorInPeer returns the time of db's anchor by the clock of peer. The gap's row keeps the first
// result, so that a later change of a clock does not move it. The delay of the requests counts on
// the side that raises no false alarm.
func (s sweep) anchorInPeer(ctx context.Context, anchor Anchor, gap string) (int64, error) {
	rows, err := s.db.FindLosses(ctx, s.group, []string{gap})
	if err != nil {
		return 0, err
	}
	if len(rows) > 0 {
		return rows[0].At, nil
	}
	order, now := []*member{s.peer, s.db}, map[*member]int64{}
	if anchor.WasEmptied {
		slices.Reverse(order)
	}
	for _, db := range order {
		if now[db], err = db.Now(ctx); err != nil {
			return 0, err
		}
	}
	return now[s.peer] - (now[s.db] - anchor.At), nil
}

// noteEmptiedPeers lists a gap in db for each other database that has given up its receipts.
//
// Those may have been the only trace of a group, so the gap depends on no receipt and no cursor
// (mutant audit-gap-needs-receipts), and its group has only db. A restore of db to before the
// operator's comparison loses the repaired row, so the gap returns.
func (p *pass) noteEmptiedPeers(ctx context.Context, db *member) error {
	own := Group(p.config.Cluster).With(db.Number, db.IDs[0], "")
	for _, peer := range p.members {
		if peer == db || peer.Err != nil || !peer.anchor.WasEmptied || db.hasJoinedAfter(peer) {
			continue
		}
		isListed, err := db.hasOwnGap(ctx, gapID(peer.Number, peer.anchor.At))
		if err == nil && !isListed {
			s := sweep{pass: p, group: own, db: db, peer: peer}
			err = db.update(ctx, func() error { return s.listGap(ctx, peer.anchor.At, reasonEmptied(peer)) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasOwnGap reports whether db lists a gap in a group of its own. It may have the row, already
// repaired, from a database that it has replaced.
func (db *member) hasOwnGap(ctx context.Context, gap string) (bool, error) {
	for _, id := range db.IDs {
		listed, err := db.Listed(ctx, Group(db.config.Cluster).With(db.Number, id, ""), []string{gap})
		if err != nil || len(listed) > 0 {
			return len(listed) > 0, err
		}
	}
	return false, nil
}

// hasJoinedAfter reports whether db got its tables well after the anchor of peer. It compares ages,
// because the clocks may differ.
func (db *member) hasJoinedAfter(peer *member) bool {
	age, peerAge := db.now-db.anchor.At, peer.now-peer.anchor.At
	return !db.anchor.WasEmptied && age+db.config.FinalLag.Microseconds() < peerAge
}

var errNewTables = errors.New("it had no tables for receipts until now: if you have restored it " +
	"from a backup that is older than Config.Receipts, compare the data since that backup")

// noteNewTables is for a database whose tables this pass has created. If a receipt names it,
// applyAnchor lists a gap. Otherwise an old backup looks like a database whose services do not have
// Config.Receipts yet, for which a row would raise a false alarm. So only an operator is told: in a
// service with the option, a healthy Open may have left the tables to this pass.
func (p *pass) noteNewTables(db *member) {
	isNamed := slices.ContainsFunc(p.groupNames(), func(g Group) bool { return g.names(db.Database) })
	if !isNamed && p.config.Retention == 0 {
		db.uncovered = inDatabase(db, errNewTables)
		p.request.NewTables = errors.Join(p.request.NewTables, db.uncovered)
	}
}

// EnsureAnchor returns the anchor of a database. In new tables it inserts one, through update.
func EnsureAnchor(
	ctx context.Context, s Session, update func(context.Context, func() error) error,
) (Anchor, error) {
	anchor, err := s.Anchor(ctx)
	if !errors.Is(err, ErrNoAnchor) {
		return anchor, err
	}
	if err := update(ctx, func() error { return s.AddAnchor(ctx) }); err != nil {
		return Anchor{}, err
	}
	return s.Anchor(ctx)
}
