package examples

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
)

// TestLibrariesNestTheirTransactions: each library inserts one order that stays, and one that its
// own transaction rolls back. The outer rollback undoes both.
func TestLibrariesNestTheirTransactions(t *testing.T) {
	t.Parallel()
	shop := start(t, testdb.PostgreSQL, "pgx",
		"create table orders (id serial primary key, item text)")
	orders := txn.PostgreSQLDB(2, shop)
	client, ctx := open(t, orders), t.Context()
	const insert = "insert into orders (item) values ('book')"
	errUndo := errors.New("undo")
	do := func(f func(tx *txn.Tx) error, then error) error {
		return client.Do(ctx, []txn.Database{orders}, func(tx *txn.Tx) error {
			if err := f(tx); err != nil {
				return err
			}
			return then
		})
	}
	count := func() (n int) {
		require.NoError(t, shop.QueryRow("select count(*) from orders").Scan(&n))
		return n
	}
	for name, f := range map[string]func(tx *txn.Tx) error{
		"sqlx": func(tx *txn.Tx) error {
			db := sqlx.NewDb(orders.DB(tx), "pgx")
			nested := db.MustBegin()
			nested.MustExec(insert)
			require.NoError(t, nested.Rollback())
			_, err := db.Exec(insert)
			return err
		},
		"bun": func(tx *txn.Tx) error {
			db := bun.NewDB(orders.DB(tx), pgdialect.New())
			return db.RunInTx(ctx, nil, func(ctx context.Context, in bun.Tx) error {
				require.ErrorIs(t, in.RunInTx(ctx, nil, func(ctx context.Context, in bun.Tx) error {
					_, err := in.NewInsert().Model(&BunOrder{Item: "undone"}).Exec(ctx)
					require.NoError(t, err)
					return errUndo
				}), errUndo)
				_, err := in.NewInsert().Model(&BunOrder{Item: "book"}).Exec(ctx)
				return err
			})
		},
		"ent": func(tx *txn.Tx) error {
			driver := entsql.OpenDB(dialect.Postgres, orders.DB(tx))
			nested, err := driver.BeginTx(ctx, &sql.TxOptions{})
			require.NoError(t, err)
			require.NoError(t, nested.Exec(ctx, insert, []any{}, nil))
			require.NoError(t, nested.Rollback())
			return driver.Exec(entsql.WithVar(ctx, "app.tenant", "7"),
				"insert into orders (item) select 'book' where current_setting('app.tenant') = '7'",
				[]any{}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := count()
			require.ErrorIs(t, do(f, errUndo), errUndo)
			require.Equal(t, before, count())
			require.NoError(t, do(f, nil))
			require.Equal(t, before+1, count())
		})
	}

	// GormIn accepts only a gorm.Tx. Of those, SQL(tx) fails loudly with PrepareStmt.
	t.Run("gorm with the wrong handle", func(t *testing.T) {
		require.NotImplements(t, (*gorm.Tx)(nil), new(sql.DB))
		db, err := gorm.Open(postgres.New(postgres.Config{Conn: shop}), &gorm.Config{PrepareStmt: true})
		require.NoError(t, err)
		require.NoError(t, db.Exec(insert).Error) // prepares it on the pool
		before := count()
		require.ErrorContains(t, do(func(tx *txn.Tx) error {
			return GormIn(ctx, db, orders.SQL(tx)).Session(&gorm.Session{PrepareStmt: true}).
				Exec(insert).Error
		}, nil), "different database")
		require.Equal(t, before, count())
	})
}
