//go:build unix

package main

import (
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"

	"paxoscommit/txn/examples/tcc"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// The order's ID is unique here as well as in the order service. So a resubmitted order cannot be
// applied twice, even if a failover has made the order service forget it.
const stockSchema = tcc.Schema + `
create table stock (
	item     text primary key,
	free     bigint not null check (free >= 0),
	reserved bigint not null default 0 check (reserved >= 0),
	sold     bigint not null default 0
);
create table stock_order (id text primary key);
`

// sale is the stock service's operation. An order has only one, because OrderID is unique.
type sale struct {
	OrderID string
	Item    string
	Count   int
}

const (
	errInvalidCount = tcc.Refusal("the count must be positive")
	errSoldOut      = tcc.Refusal("sold out")
	errDuplicate    = tcc.Refusal("duplicate order")
)

func newStockService(pool *pgxpool.Pool, ordersPassword string) *tcc.Service[sale] {
	return &tcc.Service[sale]{
		Pool:    pool,
		Caller:  basicAuth("orders", ordersPassword),
		Try:     reserveStock,
		Confirm: sellStock,
		Cancel:  releaseStock,
	}
}

// basicAuth admits one caller. Outside a demo it needs TLS.
func basicAuth(caller, password string) func(*http.Request) string {
	return func(r *http.Request) string {
		name, given, _ := r.BasicAuth()
		matches := subtle.ConstantTimeCompare([]byte(given), []byte(password)) == 1
		if name == caller && password != "" && matches {
			return caller
		}
		return ""
	}
}

// reserveStock does everything that can be refused.
func reserveStock(ctx context.Context, tx pgx.Tx, sales []sale) error {
	for _, s := range sales {
		if s.Count <= 0 {
			return errInvalidCount
		}
		tag, err := tx.Exec(ctx, `insert into stock_order values ($1) on conflict do nothing`, s.OrderID)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return errDuplicate
		}
		// One statement checks and reserves, so that concurrent orders cannot both get the last item.
		tag, err = tx.Exec(ctx, `
			update stock set free = free - $2, reserved = reserved + $2
			where item = $1 and free >= $2`, s.Item, s.Count)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return errSoldOut
		}
	}
	return nil
}

func sellStock(ctx context.Context, tx pgx.Tx, sales []sale) error {
	for _, s := range sales {
		err := changeOneRow(ctx, tx, `
			update stock set reserved = reserved - $2, sold = sold + $2 where item = $1`, s.Item, s.Count)
		if err != nil {
			return err
		}
	}
	return nil
}

// releaseStock also releases the order's ID, which the next attempt of that order needs.
func releaseStock(ctx context.Context, tx pgx.Tx, sales []sale) error {
	for _, s := range sales {
		err := changeOneRow(ctx, tx, `delete from stock_order where id = $1`, s.OrderID)
		if err != nil {
			return err
		}
		err = changeOneRow(ctx, tx, `
			update stock set reserved = reserved - $2, free = free + $2 where item = $1`, s.Item, s.Count)
		if err != nil {
			return err
		}
	}
	return nil
}

// changeOneRow fails if the row has disappeared since the try, so that the step does not pass for
// done.
func changeOneRow(ctx context.Context, tx pgx.Tx, sql string, args ...any) error {
	tag, err := tx.Exec(ctx, sql, args...)
	if err != nil {
		return err
	}
	if tag.RowsAffected() != 1 {
		return fmt.Errorf("%s for %v, want one row: restore the reservation", tag, args)
	}
	return nil
}
