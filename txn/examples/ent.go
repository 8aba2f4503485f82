package examples

import (
	"context"

	"paxoscommit/txn"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
)

// Ent inserts what the generated client.Order.Create() would. A service passes the driver to
// ent.NewClient(ent.Driver(driver)). The client's transactions are then savepoints.
func Ent(ctx context.Context, orders *txn.PostgresDB, tx *txn.Tx) error {
	driver := entsql.OpenDB(dialect.Postgres, orders.DB(tx))
	query, args := entsql.Dialect(dialect.Postgres).Insert("orders").Columns("item").Values("book").
		Query()
	return driver.Exec(ctx, query, args, nil)
}
