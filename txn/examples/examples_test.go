package examples

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"
	"paxoscommit/txn/examples/one"
	"paxoscommit/txn/examples/two"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	_ "github.com/jackc/pgx/v5/stdlib"
)

// serve starts a server, and returns its connection string.
func serve(t *testing.T, kind testdb.Kind, settings ...string) string {
	t.Helper()
	s, err := testdb.Start(kind, "", settings...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	return s.URL()
}

// start returns a database with one table.
func start(t *testing.T, kind testdb.Kind, driver, table string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, serve(t, kind))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	_, err = db.ExecContext(t.Context(), table)
	require.NoError(t, err)
	return db
}

// open returns a client that is closed after the test.
func open(t *testing.T, databases ...txn.Database) *txn.Client {
	t.Helper()
	client, err := txn.Open(t.Context(), txn.Config{
		Cluster: "examples", Databases: databases, Grace: time.Minute, AnswerTime: time.Minute,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close(context.Background()) }) // the databases are stopped next
	return client
}

// Each library inserts an order in the transaction that decrements the stock. A rollback undoes
// both.
func TestLibrariesJoinTheTransaction(t *testing.T) {
	shop := start(t, testdb.PostgreSQL, "pgx",
		"create table orders (id serial primary key, item text)")
	store := start(t, testdb.MariaDB, "mysql",
		"create table stock as select 'book' as item, 10 as n")
	stock, orders := txn.MariaDB(1, store), txn.PostgreSQLDB(2, shop)
	client := open(t, stock, orders)
	gormDB, err := gorm.Open(postgres.New(postgres.Config{Conn: shop}), &gorm.Config{})
	require.NoError(t, err)
	bunDB, sqlxDB := bun.NewDB(shop, pgdialect.New()), sqlx.NewDb(shop, "pgx")
	left := 10
	for name, order := range map[string]func(ctx context.Context, tx *txn.Tx) error{
		"gorm": func(ctx context.Context, tx *txn.Tx) error { return Gorm(ctx, gormDB, orders, tx) },
		"bun":  func(ctx context.Context, tx *txn.Tx) error { return Bun(ctx, bunDB, orders, tx) },
		"sqlx": func(ctx context.Context, tx *txn.Tx) error { return Sqlx(ctx, sqlxDB, orders, tx) },
		"ent":  func(ctx context.Context, tx *txn.Tx) error { return Ent(ctx, orders, tx) },
		"sqlc": func(ctx context.Context, tx *txn.Tx) error { return Sqlc(ctx, orders, tx) },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			both := []txn.Database{stock, orders}
			sell := func(tx *txn.Tx) error {
				if err := order(ctx, tx); err != nil {
					return err
				}
				_, err := stock.In(tx).ExecContext(ctx, "update stock set n = n - 1 where item = 'book'")
				return err
			}
			requireConsistent := func() {
				t.Helper()
				var n, sold int
				require.NoError(t, store.QueryRowContext(ctx, "select n from stock").Scan(&n))
				require.NoError(t, shop.QueryRowContext(ctx, "select count(*) from orders").Scan(&sold))
				require.Equal(t, []int{left, 10 - left}, []int{n, sold})
			}
			require.ErrorIs(t, client.Do(ctx, both, func(tx *txn.Tx) error {
				require.NoError(t, sell(tx))
				return context.Canceled
			}), context.Canceled)
			requireConsistent()
			require.NoError(t, client.Do(ctx, both, sell))
			left--
			requireConsistent()
		})
	}
}

// Inside a branch, a gorm transaction is a savepoint. The service's *gorm.DB stays outside.
func TestGormTransactionIsSavepoint(t *testing.T) {
	const table = "create table orders (id serial primary key, item text)"
	shop := start(t, testdb.PostgreSQL, "pgx", table)
	store := start(t, testdb.MariaDB, "mysql", table)
	orders, old := txn.PostgreSQLDB(2, shop), txn.MariaDB(1, store)
	client := open(t, old, orders)
	for name, c := range map[string]struct {
		dialect gorm.Dialector
		in      func(tx *txn.Tx) gorm.ConnPool
	}{
		"PostgreSQL": {
			postgres.New(postgres.Config{Conn: shop}),
			func(tx *txn.Tx) gorm.ConnPool { return orders.In(tx) },
		},
		"MariaDB": {
			mysql.New(mysql.Config{Conn: store}),
			func(tx *txn.Tx) gorm.ConnPool { return old.In(tx) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			db, err := gorm.Open(c.dialect)
			require.NoError(t, err)
			items := func(db *gorm.DB) (all []string) {
				require.NoError(t, db.Model(&GormOrder{}).Order("item").Pluck("item", &all).Error)
				return all
			}
			require.NoError(t, client.Do(t.Context(), []txn.Database{old, orders}, func(tx *txn.Tx) error {
				in := db.WithContext(t.Context())
				in.Statement.ConnPool = c.in(tx)
				many := []GormOrder{{Item: "book"}, {Item: "pen"}}
				require.NoError(t, in.CreateInBatches(&many, 1).Error)
				require.ErrorIs(t, in.Transaction(func(in *gorm.DB) error {
					require.NoError(t, in.Create(&GormOrder{Item: "sold out"}).Error)
					return context.Canceled
				}), context.Canceled)
				require.Equal(t, []string{"book", "pen"}, items(in))
				require.Empty(t, items(db))
				return nil
			}))
			require.Equal(t, []string{"book", "pen"}, items(db))

			// gorm keeps prepared statements from one transaction to the next.
			for _, want := range []error{context.Canceled, context.Canceled, nil} {
				require.ErrorIs(t, client.Do(t.Context(), []txn.Database{old, orders}, func(tx *txn.Tx) error {
					in := db.WithContext(t.Context())
					in.Statement.ConnPool = c.in(tx)
					in = in.Session(&gorm.Session{PrepareStmt: true})
					require.NoError(t, in.Create(&GormOrder{Item: "ruler"}).Error)
					require.Equal(t, []string{"book", "pen", "ruler"}, items(in))
					require.Equal(t, []string{"book", "pen"}, items(db), "a statement bypassed the branch")
					return want
				}), want)
			}
			require.Equal(t, []string{"book", "pen", "ruler"}, items(db))
		})
	}
}

// The quickstart links to packages one and two, and both work.
func TestQuickstartAddsSecondDatabase(t *testing.T) {
	ctx := t.Context()
	pool, err := pgxpool.New(ctx, serve(t, testdb.PostgreSQL))
	require.NoError(t, err)
	defer pool.Close()
	const stock = "create table stock as select 'book' as item, 10 as n"
	_, err = pool.Exec(ctx, stock+"; create table orders (id serial primary key, item text)")
	require.NoError(t, err)
	require.NoError(t, (&one.Shop{Pool: pool}).Sell(ctx, "book"))

	store := start(t, testdb.MariaDB, "mysql", stock)
	shop := two.Shop{Stock: txn.MariaDB(1, store), Orders: txn.PostgreSQL(2, pool)}
	shop.Client = open(t, shop.Stock, shop.Orders)
	require.NoError(t, shop.Sell(ctx, "book"))
	var here, there, orders int
	require.NoError(t, pool.QueryRow(ctx, "select n from stock").Scan(&here))
	require.NoError(t, store.QueryRowContext(ctx, "select n from stock").Scan(&there))
	require.NoError(t, pool.QueryRow(ctx, "select count(*) from orders").Scan(&orders))
	require.Equal(t, []int{9, 9, 2}, []int{here, there, orders})
}
