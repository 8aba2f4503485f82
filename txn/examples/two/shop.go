// Package two is the service of package one after its stock has moved into a second database.
package two

import (
	"context"

	"paxoscommit/txn"
)

// Shop sells items.
type Shop struct {
	Client *txn.Client
	Stock  *txn.MariaSQL
	Orders *txn.Postgres
}

// Sell decrements the stock of an item and records the order.
func (s *Shop) Sell(ctx context.Context, item string) error {
	both := []txn.Database{s.Stock, s.Orders}
	return s.Client.Run(ctx, both, func(ctx context.Context, tx *txn.Tx) error {
		_, err := s.Stock.In(tx).ExecContext(ctx, "update stock set n = n - 1 where item = ?", item)
		if err != nil {
			return err
		}
		_, err = s.Orders.In(tx).Exec(ctx, "insert into orders (item) values ($1)", item)
		return err
	})
}
