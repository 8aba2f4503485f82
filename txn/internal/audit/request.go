package audit

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"
)

// Request has the options and results of Auditor.Complete that only the command doubts uses. It
// travels in the context, so that txn.Client.Audit needs no parameter for it.
type Request struct {
	// Since makes the audit check the receipts of that age again, even behind the final cursors. A
	// log that was replayed with a hole moves those cursors past a loss.
	Since time.Duration

	// Oldest and Newest are set to the times of the retained receipts, or stay 0 if there are none.
	Oldest, Newest int64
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

// notePeriod sets the period of the request. It begins no earlier than a table that was emptied.
func (p *pass) notePeriod(ctx context.Context, groups []*group) {
	var oldest, newest, emptied int64 = math.MaxInt64, 0, 0
	for _, g := range groups {
		for _, db := range g.writers {
			first, err := db.Page(ctx, g.name, Position{}, db.newest[g.name]+1, 1)
			db.fail(inDatabase(db, err))
			if len(first) > 0 {
				oldest, newest = min(oldest, first[0].At), max(newest, db.newest[g.name])
			}
			if db.anchor.WasEmptied {
				emptied = max(emptied, db.anchor.At)
			}
		}
	}
	if newest > emptied {
		p.request.Oldest, p.request.Newest = max(oldest, emptied), newest
	}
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
