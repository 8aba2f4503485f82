package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// sweep checks that db has the receipts of one group that peer has.
type sweep struct {
	*pass
	group    Group
	db, peer *member
	kind     Kind
}

// tail is a sweep from the final cursor to the newest receipt. It stores no cursor.
const tail Kind = "tail"

var (
	errOvertaken = errors.New("another client is auditing a backlog")
	errRestored  = errors.New("it was restored during the audit")
	errUnproven  = errors.New("a missing receipt may not be durable in the peer")
)

func (s sweep) cursor(kind Kind) Cursor { return Cursor{s.group, s.peer.Number, kind} }

// start returns where the sweep begins, given the cursors of db.
func (s sweep) start(cursors map[Cursor]Position) Position {
	if s.isRescan() {
		return Position{At: min(cursors[s.cursor(Final)].At, s.peer.now-s.request.Since.Microseconds())}
	}
	return later(cursors[s.cursor(s.kind)], cursors[s.cursor(Final)])
}

// end returns the time before which the sweep reads receipts.
func (s sweep) end() int64 {
	switch s.kind {
	case Early:
		return s.peer.now - s.config.EarlyLag.Microseconds()
	case Final:
		return s.peer.now - s.config.FinalLag.Microseconds()
	default:
		return s.peer.newest[s.group] + 1
	}
}

func (s sweep) run(ctx context.Context) (err error) {
	from := s.start(s.db.cursors)
	if s.kind == Final && from.At > s.peer.now {
		return s.checkClock(ctx, from)
	}
	newest, hasReceipts := s.peer.newest[s.group]
	hasMore := hasReceipts && newest >= from.At && !s.isRecent(from) ||
		from.Before(s.peer.cursors[s.cursor(Expired)])
	if hasMore && s.kind == Final {
		err = s.awaitPrepared(ctx)
	}
	for hasMore && err == nil {
		from, hasMore, err = s.checkPage(ctx, from)
	}
	return err
}

// isRecent reports whether the cursor has just moved, so that many clients write no more than few.
func (s sweep) isRecent(from Position) bool {
	pause := s.config.EarlyLag / 4
	if s.kind == Final {
		pause = s.config.FinalLag / 30
	}
	return !s.isRequested && s.end()-from.At < pause.Microseconds()
}

// awaitPrepared keeps the final cursor from passing a receipt that is not visible yet (R6). It is
// in a prepared branch of peer, or in a delayed decision for which a branch of db waits.
func (s sweep) awaitPrepared(ctx context.Context) error {
	for _, db := range []*member{s.peer, s.db} {
		err := inDatabase(db, db.awaitPrepared(ctx))
		if err = cmp.Or(err, db.inDoubtError(s.group.Writers())); err != nil {
			return err
		}
	}
	return nil
}

// checkPage checks the next receipts after from, and returns where to continue.
func (s sweep) checkPage(ctx context.Context, from Position) (_ Position, hasMore bool, _ error) {
	page, hidden, err := s.readPage(ctx, from)
	if err == nil && s.kind == Final { // second, so that it covers all that the page lacks
		var marks map[Cursor]Position
		marks, err = s.peer.Cursors(ctx, s.group)
		if expired := marks[s.cursor(Expired)]; err == nil && from.Before(expired) {
			return expired, true, inDatabase(s.db, s.skipExpired(ctx, expired))
		}
	}
	if err != nil || len(page) == 0 {
		return from, false, inDatabase(s.peer, err)
	}
	if s.request.OnPage != nil {
		s.request.OnPage(len(page))
	}
	to, hasMore := page[len(page)-1].Position, len(page) == s.config.PageSize
	if !hasMore { // so that the survey can tell that nothing is new
		to = Position{At: to.At + 1}
	}
	if len(hidden) > 0 && hidden[0].Before(to) { // the mark has ruled out expiry
		return from, false, inDatabase(s.peer, fmt.Errorf(
			"the receipt of %s is still uncommitted: see docs/operations/audit-errors.md", hidden[0].Tx))
	}
	if s.kind == tail { // it has no cursor, so it needs no update unless something is missing
		if page, err = s.findMissing(ctx, page); err != nil || len(page) == 0 {
			return to, hasMore, inDatabase(s.db, err)
		}
	}
	if err = s.confirmResolved(ctx); err != nil {
		return to, false, inDatabase(s.peer, err)
	}
	stored, err := s.record(ctx, from, to, page, false)
	if errors.Is(err, errUnproven) {
		if err = s.confirmDurable(ctx); err != nil {
			return to, false, inDatabase(s.peer, err)
		}
		stored, err = s.record(ctx, from, to, page, true)
	}
	if err == nil && hasMore && stored != from && !s.isRequested {
		err = errOvertaken
	}
	return later(to, stored), hasMore, inDatabase(s.db, err)
}

// readPage also returns the uncommitted receipts, which the final cursor must not pass (R6). After
// an XA COMMIT that succeeds without committing, MariaDB hides the branch until it restarts. It
// would then commit behind the cursor (mutant audit-final-cursor-passes-hidden).
func (s sweep) readPage(ctx context.Context, from Position) (page, hidden []Receipt, err error) {
	var dirty []Receipt
	if s.kind == Final {
		afterProbes := later(from, Position{At: 1})
		dirty, err = s.peer.DirtyPage(ctx, s.group, afterProbes, s.end(), s.config.PageSize)
		if err != nil {
			return nil, nil, err
		}
	}
	page, err = s.peer.Page(ctx, s.group, from, s.end(), s.config.PageSize)
	return page, without(dirty, idsOf(page)), err
}

// findMissing returns the receipts that db neither has nor lists as lost.
func (s sweep) findMissing(ctx context.Context, receipts []Receipt) ([]Receipt, error) {
	if len(receipts) == 0 {
		return nil, nil
	}
	found, err := s.db.Find(ctx, s.group, idsOf(receipts))
	missing := without(receipts, idsOf(found))
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	listed, err := s.db.Listed(ctx, s.group, idsOf(missing))
	return without(missing, listed), err
}

// confirmDurable makes a page a proof (R3). A last resource can show a commit that its
// synchronous standby lacks, and after a failover all branches would rightly roll back. The session
// has read it, so an empty update suffices (mutant audit-trusts-unreplicated-receipt).
func (s sweep) confirmDurable(ctx context.Context) error {
	return s.peer.update(ctx, func() error { return nil })
}

// confirmResolved makes durable what awaitPrepared has seen in peer, before the final cursor moves
// (R6). A failover can undo a rollback that the synchronous standby lacks, and the branch could
// then commit behind the cursor (mutant audit-trusts-unreplicated-rollback).
func (s sweep) confirmResolved(ctx context.Context) (err error) {
	if s.kind == Final && !s.peer.areRollbacksDurable {
		err = s.confirmDurable(ctx)
		s.peer.areRollbacksDurable = err == nil
	}
	return err
}

// record checks a page, lists the losses and moves the cursor, in one transaction (R5). Between two
// transactions a dump could replace the tables, which a session survives (mutant
// audit-checks-before-update). It returns where the cursor was, which is beyond from if another
// client has moved it.
func (s sweep) record(
	ctx context.Context, from, to Position, page []Receipt, isDurable bool,
) (stored Position, err error) {
	err = s.db.update(ctx, func() error {
		cursors, err := s.db.Cursors(ctx, s.group)
		if err != nil {
			return err
		}
		stored = s.start(cursors)
		if s.kind != tail && stored.Before(from) {
			return errRestored
		}
		// Behind the final cursor, db may have deleted its own receipts since the page was read.
		unchecked := slices.DeleteFunc(slices.Clone(page), func(r Receipt) bool {
			return !cursors[s.cursor(Final)].Before(r.Position)
		})
		if s.isRescan() {
			if unchecked, err = s.withoutExpired(ctx, page, cursors); err != nil {
				return err
			}
		}
		if err = s.listLosses(ctx, unchecked, isDurable); err != nil || s.kind == tail {
			return err
		}
		return s.db.SetCursor(ctx, s.cursor(s.kind), later(to, stored))
	})
	if err == nil && isDurable && s.Status(s.db.Number).Lost == 0 { // the pass may take long
		err = s.countLosses(ctx, s.db)
	}
	return stored, err
}

// listLosses proves each loss by a probe (R4, mutant audit-skips-probe).
func (s sweep) listLosses(ctx context.Context, page []Receipt, isDurable bool) error {
	missing, err := s.findMissing(ctx, page)
	if err == nil && len(missing) > 0 && s.kind != Final {
		missing, err = s.withoutPrepared(ctx, missing)
	}
	if err != nil || len(missing) == 0 {
		return err
	}
	if !isDurable {
		return errUnproven
	}
	if err = s.db.Probe(ctx, s.group, idsOf(missing)); err != nil {
		return fmt.Errorf("cannot tell whether it has lost %s (1 of %d without a receipt): %w",
			missing[0].Tx, len(missing), err)
	}
	if missing, err = s.applyAnchor(ctx, missing); err != nil {
		return err
	}
	if len(missing) == 0 {
		return nil
	}
	losses := make([]Loss, len(missing))
	for i, r := range missing {
		losses[i] = Loss{Receipt: r, CommittedIn: s.peer.Number}
	}
	return s.db.AddLosses(ctx, losses)
}

// withoutPrepared also omits the branches that have committed since they were found missing.
func (s sweep) withoutPrepared(ctx context.Context, missing []Receipt) ([]Receipt, error) {
	prepared, err := s.db.ownPrepared(ctx)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, x := range prepared {
		ids = append(ids, x.ID())
	}
	return s.findMissing(ctx, without(missing, ids))
}

// skipExpired moves the final cursor past the receipts that peer has deleted. It had passed them
// before (R7), so db was restored, unless another client has just moved the cursor.
func (s sweep) skipExpired(ctx context.Context, expired Position) error {
	return s.db.update(ctx, func() error {
		cursors, err := s.db.Cursors(ctx, s.group)
		if err != nil || !s.start(cursors).Before(expired) {
			return err
		}
		err = s.listGap(ctx, expired.At, "the receipts of earlier transactions have expired")
		if err != nil {
			return err
		}
		return s.db.SetCursor(ctx, s.cursor(Final), expired)
	})
}

// checkClock fails if the clock of peer is behind the final cursor, where new receipts escape the
// audit. The row remains when the clock has caught up.
func (s sweep) checkClock(ctx context.Context, final Position) error {
	now, err := s.peer.Now(ctx) // that of the survey may be older than the cursor
	if err != nil || final.At <= now {
		return inDatabase(s.peer, err)
	}
	err = s.db.update(ctx, func() error {
		return s.listGap(ctx, final.At, "a clock has gone back, so some transactions were not audited")
	})
	return cmp.Or(inDatabase(s.db, err),
		inDatabase(s.peer, errors.New("its clock has gone back: see docs/operations/audit-errors.md")))
}

func (s sweep) listGap(ctx context.Context, until int64, reason string) error {
	return s.listGapAs(ctx, gapID(s.peer.Number, until), until, reason)
}

func (s sweep) listGapAs(ctx context.Context, id string, until int64, reason string) error {
	listed, err := s.db.Listed(ctx, s.group, []string{id})
	if err != nil || len(listed) > 0 {
		return err
	}
	gap := Receipt{Position{until, id}, s.group, reason}
	return s.db.AddLosses(ctx, []Loss{{Receipt: gap, CommittedIn: s.peer.Number}})
}
