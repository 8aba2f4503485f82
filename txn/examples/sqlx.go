package examples

import (
	"context"

	"paxoscommit/txn"

	"github.com/jmoiron/sqlx"
)

// Sqlx wraps the branch in a *sqlx.DB that has the field mapper of db.
func Sqlx(ctx context.Context, db *sqlx.DB, orders *txn.PostgresDB, tx *txn.Tx) error {
	in := sqlx.NewDb(orders.DB(tx), db.DriverName())
	in.Mapper = db.Mapper
	order := struct{ Item string }{"book"}
	_, err := in.NamedExecContext(ctx, "insert into orders (item) values (:item)", order)
	return err
}
