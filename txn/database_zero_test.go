package txn

import (
	"context"
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNilAndZeroDatabasesAreRejected(t *testing.T) {
	t.Parallel()
	good, ctx := &quick{n: 1}, limited(t)
	client := newCluster(t).open(longTimeouts, good)
	nothing := func(context.Context, *Tx) error { return nil }
	for _, db := range []Database{
		nil, &Postgres{}, &PostgresDB{}, &MariaSQL{}, &Resource[Branch]{},
		(*Postgres)(nil), (*PostgresDB)(nil), (*MariaSQL)(nil), (*Resource[Branch])(nil),
		new(PostgresDB).WithRecoveryPool(nil), new(MariaSQL).WithRecoveryPool(nil),
		Isolated(nil, sql.LevelSerializable), Isolated(&Postgres{}, sql.LevelSerializable),
	} {
		list := []Database{db}
		_, err := Open(ctx, Config{Cluster: "zero", Databases: list})
		require.ErrorIs(t, err, errMissingDatabase)
		require.ErrorIs(t, client.Run(ctx, list, nothing), errMissingDatabase)
		require.ErrorIs(t, client.View(ctx, list, nil), errMissingDatabase)
		err = client.Run(ctx, []Database{good}, func(ctx context.Context, tx *Tx) error {
			require.Error(t, tx.Finally(db, func(context.Context) error { return nil }))
			return client.Run(ctx, list, nothing)
		})
		require.ErrorIs(t, err, errMissingDatabase)
	}
	require.PanicsWithValue(t, "txn: no branch in "+errMissingDatabase.Error(),
		func() { new(Postgres).In(&Tx{}) })
}
