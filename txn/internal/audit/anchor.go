package audit

import (
	"context"
	"errors"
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

const (
	reasonEmptied   = "a table of receipts was emptied, so earlier transactions cannot be audited"
	reasonOldBackup = "the backup is older than Config.Receipts, so earlier losses are not listed"
)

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
		return slices.DeleteFunc(missing, isOlder), s.listGapAs(ctx, id, until, reasonEmptied)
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

// noteEmptiedPeer lists a gap if peer has lost receipts that db had yet to be checked against.
// Without a cursor there is none, because the group may be younger than the anchor.
func (s sweep) noteEmptiedPeer(ctx context.Context, from Position) error {
	anchor := s.peer.anchor
	if from.At == 0 || !anchor.hides(from.At) {
		return nil
	}
	listed, err := s.db.Listed(ctx, s.group, []string{gapID(s.peer.Number, anchor.At)})
	if err == nil && len(listed) == 0 {
		err = s.db.update(ctx, func() error { return s.listGap(ctx, anchor.At, reasonEmptied) })
	}
	return err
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
