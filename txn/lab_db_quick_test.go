package txn

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"
)

// quick is a fake database in which every operation succeeds at once.
type quick struct {
	n    int
	open atomic.Int64 // transactions
}

func (q *quick) manager() rm.Manager { return q }

func (q *quick) Number() int                                                  { return q.n }
func (q *quick) Close()                                                       {}
func (q *quick) Check(context.Context, *slog.Logger, rm.Role) (string, error) { return "", nil }
func (q *quick) Resolve(context.Context, string, bool) error                  { return nil }
func (q *quick) Recover(context.Context, time.Duration, ...string) ([]string, error) {
	return nil, nil
}

func (q *quick) CheckRecovery(context.Context, bool) error                 { return nil }
func (q *quick) ListPrepared(context.Context) ([]rm.PreparedBranch, error) { return nil, nil }

func (q *quick) Register(_ context.Context, _ string, change func(*catalog.Catalog) error) error {
	return change(&catalog.Catalog{DatabaseID: fmt.Sprint("quick", q.n)})
}

func (q *quick) Begin(context.Context, string) (rm.Branch, error) {
	q.open.Add(1)
	return &quickBranch{db: q}, nil
}

type quickBranch struct {
	rm.Branch
	db *quick
}

func (b *quickBranch) Seal(context.Context) error    { return nil }
func (b *quickBranch) Prepare(context.Context) error { return nil }
func (b *quickBranch) Release()                      {}

func (b *quickBranch) Resolve(ctx context.Context, _ bool) error { return b.Rollback(ctx) }

func (b *quickBranch) Rollback(context.Context) error {
	b.db.open.Add(-1)
	return nil
}
