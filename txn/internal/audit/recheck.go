package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// recheck makes the rows of a group agree with what its writers hold now (invariant R10). A row was
// true when it was listed, but a second failover can lose the surviving branch too. A repair would
// then split the transaction (mutant audit-keeps-stale-loss).
//
//	a writer has the work              the rows stay, and withdrawn ones return
//	one may have it, as by a repair    the rows stay, and each other writer gets a gap
//	no writer has it                   each writer gets a tombstone in place of its row
//
// A withdrawal must be reversible, because an outdated copy at a wrong address looks exactly like a
// restored database (mutant audit-withdraws-forever).
type recheck struct {
	*pass
	group *group // not partial
}

// endOfTime is later than any receipt, and fits the timestamps of all databases.
const endOfTime = 1 << 55

// period selects rows by their time.
type period struct {
	witness      *member // if set, only the rows that have their time from this database
	from, before int64
}

// run checks the transactions of the rows and tombstones in a period.
func (c recheck) run(ctx context.Context, selected period) error {
	for _, db := range c.group.writers {
		for _, name := range []Group{c.group.name.Withdrawn(), c.group.name} {
			if err := c.checkRows(ctx, db, name, selected); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkTombstones checks the tombstones whose receipts would not have expired yet. Services do
// that in the background, because an operator who has audited a wrong address has seen "ok", and
// has no reason to audit again (mutant audit-leaves-alarm-off).
func (c recheck) checkTombstones(ctx context.Context) error {
	name := c.group.name.Withdrawn()
	for _, db := range c.group.writers {
		if !slices.Contains(db.lossGroups, name) {
			continue
		}
		for _, witness := range c.group.writers {
			mark := witness.cursors[Cursor{c.group.name, witness.Number, Expired}]
			if err := c.checkRows(ctx, db, name, period{witness, mark.At, endOfTime}); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRows checks the transactions of the rows that db stores under this name.
func (c recheck) checkRows(ctx context.Context, db *member, name Group, selected period) error {
	for after, hasMore := "", true; hasMore; {
		rows, err := db.PageLosses(ctx, name, selected.from, selected.before, after, c.config.PageSize)
		if err != nil {
			return inDatabase(db, err)
		}
		var ids []string
		for _, l := range rows {
			after = l.Tx
			isSelected := selected.witness == nil || l.CommittedIn == selected.witness.Number
			if isSelected && l.transaction() != "" {
				ids = append(ids, l.transaction())
			}
		}
		if err = c.checkPage(ctx, ids); err != nil {
			return err
		}
		hasMore = len(rows) == c.config.PageSize
	}
	return nil
}

// correction is what changes in one writer.
type correction struct {
	absent  []string // transactions whose absence a probe must prove first
	added   []Loss
	deleted map[Group][]string

	withdrawn int // how many of deleted give way to a tombstone
}

func (c recheck) checkPage(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	writers, err := c.readHoldings(ctx, c.group, ids)
	if err != nil {
		return err
	}
	corrections := make([]correction, len(writers))
	for _, tx := range ids {
		c.plan(tx, writers, corrections)
	}
	for _, step := range []func(context.Context, *member, correction) error{c.prove, c.apply} {
		for i, w := range writers {
			if err := step(ctx, w.db, corrections[i]); err != nil {
				return inDatabase(w.db, err)
			}
		}
	}
	for _, fix := range corrections {
		c.request.Withdrawn += fix.withdrawn
	}
	return nil
}

// plan adds the corrections for one transaction.
func (c recheck) plan(tx string, writers []holdings, corrections []correction) {
	var rows []Loss
	for _, w := range writers {
		rows = append(rows, w.rows[tx]...)
	}
	if len(rows) == 0 { // another client has just deleted them (R8)
		return
	}
	best, source := c.findHolder(tx, writers, rows)
	for i, w := range writers {
		state, own, fix := w.stateOf(tx, rows), w.rows[tx], &corrections[i]
		var wanted Loss
		switch {
		case state == mayHaveWork, state == hasRepair:
			continue
		case state == hasWork: // it needs no row
		case best != lacksWork && slices.ContainsFunc(own, Loss.isListed):
			wanted = own[slices.IndexFunc(own, Loss.isListed)]
		case best == hasWork && len(own) == 0: // a sweep lists it, or a gap covers it
			continue
		default:
			wanted = source.given(best)
		}
		if wanted.Tx != "" && !slices.ContainsFunc(own, wanted.hasKeyOf) {
			fix.absent, fix.added = append(fix.absent, tx), append(fix.added, wanted)
		}
		for _, l := range own {
			if !l.hasKeyOf(wanted) && !l.isRepair() {
				fix.delete(l, wanted)
			}
		}
	}
}

func (c *correction) delete(l, successor Loss) {
	if successor.Group.IsWithdrawn() {
		c.withdrawn++
	}
	if c.deleted == nil {
		c.deleted = map[Group][]string{}
	}
	c.deleted[l.Group] = append(c.deleted[l.Group], l.Tx)
}

// findHolder returns the best state among the writers, and the row that lists the transaction as
// lost.
func (c recheck) findHolder(tx string, writers []holdings, rows []Loss) (branchState, Loss) {
	source := Loss{Receipt{Position{rows[0].At, tx}, c.group.name, ""}, rows[0].CommittedIn, false}
	for _, l := range rows {
		if !IsGap(l.Tx) {
			source.Note = l.Note
		}
	}
	best := c.stateOfRetired(rows)
	for _, w := range writers {
		best = max(best, w.stateOf(tx, rows))
		if at, ok := w.receipts[tx]; ok {
			source.At, source.CommittedIn = at, w.db.Number
		}
	}
	return best, source
}

// stateOfRetired returns the best state among the retired writers. They cannot be asked, so what
// the latest audit has seen stays true. A tombstone or a gap keeps the CommittedIn of its loss,
// although that writer was found without the receipt (mutant audit-retirement-revives-loss).
func (c recheck) stateOfRetired(rows []Loss) branchState {
	tombstones, gaps, namesRetired := 0, 0, false
	for _, l := range rows {
		switch {
		case l.Group.IsWithdrawn():
			tombstones++
		case IsGap(l.Tx):
			gaps++
		case c.retired.Has(l.CommittedIn):
			namesRetired = true
		}
	}
	switch {
	case c.group.name.Writers()&c.retired == 0, tombstones == len(rows):
		return lacksWork
	case namesRetired && tombstones+gaps == 0:
		return hasWork
	default:
		return mayHaveWork
	}
}

// given returns the row of a writer that lacks the work, given the best state among the others.
// After a repair that is a gap and not a loss, because the repair may have been an undo.
func (l Loss) given(best branchState) Loss {
	const format = suspectPrefix + "%s is lost here, and %s: compare the data"
	switch best {
	case lacksWork:
		l.Group, l.IsRepaired = l.Group.Withdrawn(), true
	case mayHaveWork:
		l.Tx, l.Note = suspectID(l.Tx), fmt.Sprintf(format, l.Tx, "another database may have it")
	case hasRepair:
		l.Tx, l.Note = suspectID(l.Tx), fmt.Sprintf(format, l.Tx, "was repaired in another database")
	case hasWork: // an ordinary loss
	}
	return l
}

// prove fails unless the branches are durably absent (R4). A restore can bring one back as
// prepared, and it can then commit (mutant audit-withdraws-prepared).
func (c recheck) prove(ctx context.Context, db *member, fix correction) error {
	if len(fix.absent) == 0 {
		return nil
	}
	return db.update(ctx, func() error {
		err := db.Probe(ctx, c.group.name, fix.absent)
		switch {
		case errors.Is(err, ErrPresent): // not wrapped, because a retry would use the same plan
			return errors.New("a receipt has reappeared during the audit: run it again")
		case err != nil:
			return fmt.Errorf("cannot tell whether it has lost %s: %w", fix.absent[0], err)
		}
		return nil
	})
}

// apply skips the rows that another client has added meanwhile.
func (c recheck) apply(ctx context.Context, db *member, fix correction) error {
	if len(fix.added)+len(fix.deleted) == 0 {
		return nil
	}
	return db.update(ctx, func() error {
		for _, g := range slices.Sorted(maps.Keys(fix.deleted)) {
			if err := db.DeleteLosses(ctx, g, fix.deleted[g]); err != nil {
				return err
			}
		}
		if len(fix.added) == 0 {
			return nil
		}
		present, err := db.FindLosses(ctx, c.group.name, withSuspectIDs(fix.absent))
		added := slices.DeleteFunc(slices.Clone(fix.added), func(l Loss) bool {
			return slices.ContainsFunc(present, l.hasKeyOf)
		})
		if err == nil && len(added) > 0 {
			err = db.AddLosses(ctx, added)
		}
		return err
	})
}
