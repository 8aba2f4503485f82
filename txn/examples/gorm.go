package examples

import (
	"context"

	"paxoscommit/txn"

	"gorm.io/gorm"
)

// GormOrder is a row of the table orders.
type GormOrder struct {
	ID   int64
	Item string
}

// TableName implements gorm's schema.Tabler.
func (GormOrder) TableName() string { return "orders" }

// GormIn returns a copy of the service's *gorm.DB, with its settings and hooks, that runs in a
// branch. Pass In(tx).
//
// The type of branch keeps DB(tx) out at compile time. With PrepareStmt gorm silently replaces any
// ConnPool that is not a gorm.Tx by its own pool, where statements commit at once.
//
// Do not call Session with PrepareStmt on the result. gorm would cache the branch's statements, and
// its own transactions cannot use them. PrepareStmt in gorm.Config is safe.
func GormIn(ctx context.Context, db *gorm.DB, branch gorm.Tx) *gorm.DB {
	in := db.WithContext(ctx)
	in.Statement.ConnPool = branch
	return in
}

// Gorm inserts an order.
func Gorm(ctx context.Context, db *gorm.DB, orders *txn.PostgresDB, tx *txn.Tx) error {
	return GormIn(ctx, db, orders.In(tx)).Create(&GormOrder{Item: "book"}).Error
}
