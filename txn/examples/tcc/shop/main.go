//go:build unix

// Command shop is the demo of docs/transactions/services.md. It runs an order service and a stock
// service on a temporary PostgreSQL, and shows an order, a refusal, and recovery after a crash.
//
// orders.go and stock.go are the services, and the code to copy. The other files stage the demo.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"net/url"
	"os"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func main() {
	var err error
	if config := os.Getenv(ordersEnv); config != "" {
		err = runOrderProcess(config)
	} else {
		err = runDemo(os.Stdout)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func runDemo(out io.Writer) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	postgres, err := testdb.Start(testdb.PostgreSQL, "", testdb.PostgreSQL.Recommended()...)
	if err != nil {
		return err
	}
	defer postgres.Stop() //nolint:errcheck // at worst a temporary directory remains

	d := &demo{out: out}
	if d.ordersDB, err = createDatabase(ctx, postgres.URL(), "orders", ordersSchema); err != nil {
		return err
	}
	defer d.ordersDB.Close()
	const books = `insert into stock values ('book', 5)`
	if d.stockDB, err = createDatabase(ctx, postgres.URL(), "stock", stockSchema+books); err != nil {
		return err
	}
	defer d.stockDB.Close()

	password := rand.Text()
	stock := newStockService(d.stockDB, password)
	go stock.Maintain(ctx)
	stockServer := httptest.NewServer(d.killAtConfirm(stock))
	defer stockServer.Close()
	stockStoreID, err := stock.StoreID(ctx, "orders")
	if err != nil {
		return err
	}

	return d.play(ctx, ordersConfig{
		DatabaseURL:  d.ordersDB.Config().ConnString(),
		StockURL:     fmt.Sprintf("http://orders:%s@%s", password, stockServer.Listener.Addr()),
		StockStoreID: stockStoreID,
	})
}

func createDatabase(ctx context.Context, serverURL, name, schema string) (*pgxpool.Pool, error) {
	admin, err := pgx.Connect(ctx, serverURL)
	if err != nil {
		return nil, err
	}
	defer admin.Close(ctx)
	if _, err := admin.Exec(ctx, "create database "+name); err != nil {
		return nil, err
	}
	address, err := url.Parse(serverURL)
	if err != nil {
		return nil, err
	}
	address.Path = name
	query := address.Query()
	query.Set("connect_timeout", "5") // or attempts to reach a lost host fill the pool
	address.RawQuery = query.Encode()
	pool, err := pgxpool.New(ctx, address.String())
	if err != nil {
		return nil, err
	}
	if _, err := pool.Exec(ctx, schema); err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}
