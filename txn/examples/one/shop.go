// Package one is a service with one database. Package two is the same service with two.
package one

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Shop sells items.
type Shop struct {
	Pool *pgxpool.Pool
}

// Sell decrements the stock of an item and records the order.
func (s *Shop) Sell(ctx context.Context, item string) error {
	return pgx.BeginFunc(ctx, s.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "update stock set n = n - 1 where item = $1", item)
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, "insert into orders (item) values ($1)", item)
		return err
	})
}
