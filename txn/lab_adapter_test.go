package txn

import (
	"context"
	"log/slog"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/tables"
)

// adapter is everything that the resource manager of a real database implements.
type adapter interface {
	rm.Manager
	rm.Catalog
	rm.DecisionLog
	rm.Inspector
	rm.RecoveryChecker
	rm.Isolator
	tables.Dialect
}

func adapterOf(db Database) adapter { return db.manager().(adapter) }

// sqlOf returns the application's handle of a branch that uses database/sql.
func sqlOf(b rm.Branch) *sqlHandle { return &newBranchState(b).handle.sqlHandle }

// handleOf returns the application's handle of any real branch.
func handleOf(b rm.Branch) any {
	if x, ok := b.(*postgres.PgxBranch); ok {
		return x.Tx()
	}
	return sqlOf(b)
}

// These methods call the adapter of a subject, whose Database a test may replace.

func (s *subject) Number() int {
	return adapterOf(s).Number()
}

func (s *subject) Close() {
	adapterOf(s).Close()
}

func (s *subject) Check(ctx context.Context, log *slog.Logger, role rm.Role) (string, error) {
	return adapterOf(s).Check(ctx, log, role)
}

func (s *subject) Begin(ctx context.Context, xid string) (rm.Branch, error) {
	return adapterOf(s).Begin(ctx, xid)
}

func (s *subject) Resolve(ctx context.Context, xid string, commit bool) error {
	return adapterOf(s).Resolve(ctx, xid, commit)
}

func (s *subject) Recover(
	ctx context.Context, age time.Duration, prefixes ...string,
) ([]string, error) {
	return adapterOf(s).Recover(ctx, age, prefixes...)
}

func (s *subject) Register(
	ctx context.Context, cluster string, f func(*catalog.Catalog) error,
) error {
	return adapterOf(s).Register(ctx, cluster, f)
}

func (s *subject) Decision(
	ctx context.Context, tx core.TxID, abortIfAbsent bool,
) (core.Value, error) {
	return adapterOf(s).Decision(ctx, tx, abortIfAbsent)
}

func (s *subject) AddRange(ctx context.Context, r rm.Range) error {
	return adapterOf(s).AddRange(ctx, r)
}
