package examples

import (
	"context"

	"paxoscommit/txn"
	"paxoscommit/txn/examples/sqlc"
)

// Sqlc passes the branch to the queries that sqlc generated.
func Sqlc(ctx context.Context, orders *txn.PostgresDB, tx *txn.Tx) error {
	return sqlc.New(orders.In(tx)).AddOrder(ctx, "book")
}
