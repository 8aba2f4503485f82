package examples

import (
	"context"

	"paxoscommit/txn"

	"github.com/uptrace/bun"
)

// BunOrder is a row of the table orders.
type BunOrder struct {
	bun.BaseModel `bun:"table:orders"`

	ID   int64 `bun:",pk,autoincrement"`
	Item string
}

// Bun passes the branch to each query, which keeps the hooks and the cached models of db. For
// code that takes a bun.IDB or calls RunInTx, use bun.NewDB(orders.DB(tx), pgdialect.New()).
func Bun(ctx context.Context, db *bun.DB, orders *txn.PostgresDB, tx *txn.Tx) error {
	_, err := db.NewInsert().Model(&BunOrder{Item: "book"}).Conn(orders.In(tx)).Exec(ctx)
	return err
}
