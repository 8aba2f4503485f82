package audit

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"paxoscommit/core"
)

// Request has the options and results of Auditor.Complete that only the command doubts uses. It
// travels in the context, so that txn.Client.Audit needs no parameter for it.
type Request struct {
	// Since makes the audit check the receipts of that age again, even behind the final cursors. A
	// log that was replayed with a hole moves those cursors past a loss.
	Since time.Duration
	// OnPage is called with the size of each page of receipts that the audit has read. It may be nil.
	OnPage func(receipts int)

	// Covered is set to the groups whose receipts were compared, and Uncovered to the databases that
	// are in none of them.
	Covered   []Coverage
	Uncovered core.Set
	// Oldest and Newest are set to the period that is covered in all groups of Covered, up to the
	// newest receipt. They stay 0 if it has no receipt.
	Oldest, Newest int64
	// Withdrawn is set to the number of unrepaired rows that have become tombstones.
	Withdrawn int
	// NewTables is set to the part of the audit's error that names the databases whose tables it has
	// created. No later audit repeats that.
	NewTables error
}

// Coverage says since when a requested audit has compared the receipts of one group.
type Coverage struct {
	Writers core.Set
	From    int64 // by the clock of one of them
	// HasSkipped means that a longer Request.Since would check more receipts.
	HasSkipped bool
}

type requestKey struct{}

// WithRequest returns a context for one call of Auditor.Complete.
func WithRequest(ctx context.Context, r *Request) context.Context {
	return context.WithValue(ctx, requestKey{}, r)
}

func requestOf(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return cmp.Or(r, &Request{})
}

// noteCoverage sets what the request has covered. Each group has its own period, because the
// services that write to it may have got Config.Receipts later than others.
func (p *pass) noteCoverage(ctx context.Context, groups []*group) {
	r := p.request
	var oldest, newest int64
	for _, db := range p.members {
		r.Uncovered, oldest = r.Uncovered.With(db.Number), max(oldest, db.anchor.At)
	}
	for _, g := range groups {
		c, ok := p.coverageOf(ctx, g)
		if !ok {
			continue
		}
		r.Covered, r.Uncovered = append(r.Covered, c), r.Uncovered&^c.Writers
		oldest = max(oldest, c.From)
		for _, db := range g.writers {
			newest = max(newest, db.newest[g.name])
		}
	}
	if newest >= oldest {
		r.Oldest, r.Newest = oldest, newest
	}
}

// coverageOf returns false if the pass has not compared the receipts of g, or if there are none.
// The period begins no earlier than a table that was emptied, or than the sweeps of this pass
// (mutant audit-covers-skipped-receipts).
func (p *pass) coverageOf(ctx context.Context, g *group) (c Coverage, ok bool) {
	if g.isPartial || len(g.writers) < 2 {
		return c, false
	}
	oldest := int64(math.MaxInt64)
	for _, peer := range g.writers {
		if peer.anchor.WasEmptied {
			c.From = max(c.From, peer.anchor.At)
		}
		first, err := peer.Page(ctx, g.name, Position{}, peer.newest[g.name]+1, 1)
		peer.fail(inDatabase(peer, err))
		if len(first) == 0 {
			continue
		}
		oldest, ok = min(oldest, first[0].At), true
		for _, db := range g.writers {
			start := sweep{p, g.name, db, peer, tail}.start(db.cursors)
			if db != peer && !start.Before(first[0].Position) {
				c.From, c.HasSkipped = max(c.From, start.At), true
			}
		}
	}
	c.Writers, c.From = g.name.Writers(), max(c.From, oldest)
	return c, ok
}

func (s sweep) isRescan() bool { return s.kind == tail && s.request.Since > 0 }

// withoutExpired returns those of the missing receipts that db cannot have deleted. Any other makes
// the rescan incomplete (mutant audit-rescan-lists-expired).
func (s sweep) withoutExpired(
	ctx context.Context, missing []Receipt, cursors map[Cursor]Position,
) ([]Receipt, error) {
	mark := cursors[Cursor{s.group, s.db.Number, Expired}]
	horizon, err := s.expiryHorizon(ctx, s.group, s.db, s.peer, mark)
	kept := slices.DeleteFunc(slices.Clone(missing), func(r Receipt) bool {
		return r.At <= horizon && !cursors[s.cursor(Final)].Before(r.Position)
	})
	if len(kept) < len(missing) {
		age := time.Duration(max(0, s.peer.now-horizon)) * time.Microsecond
		s.db.uncovered = inDatabase(s.db, fmt.Errorf("it lacks receipts that may have expired: pass a "+
			"--since of less than %v", age.Truncate(time.Minute)))
	}
	return kept, err
}
