package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestDriverErrorsAreClassified: the class decides whether Do retries, whether it raises its lock
// timeout, and whether Open continues without a database.
func TestDriverErrorsAreClassified(t *testing.T) {
	t.Parallel()
	const server, lock = rm.FromServer, rm.FromServer | rm.LockUnavailable
	for _, c := range []struct {
		err  error
		want rm.ErrorClass
	}{
		{&pgconn.PgError{Code: "57P03"}, server | rm.Unavailable},
		{&pq.Error{Code: "57P03"}, server | rm.Unavailable},
		{&pgconn.PgError{Code: "40001"}, server | rm.Deadlock},
		{&pgconn.PgError{Code: "40P01"}, server | rm.Deadlock},
		{&pgconn.PgError{Code: "55P03"}, lock}, // NOWAIT
		{&pgconn.PgError{Code: "55P03", Routine: "ProcessInterrupts"}, lock | rm.LockTimeout},
		{&pq.Error{Code: "55P03", Routine: "ProcessInterrupts"}, lock | rm.LockTimeout},
		{&pgconn.PgError{Code: "28P01"}, server}, // a wrong password
		{mysql.ErrInvalidConn, rm.Unavailable},
		{&mysql.MySQLError{Number: 1020}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1213}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1614}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1399, Message: "in the ROLLBACK ONLY state"}, server | rm.Deadlock},
		{&mysql.MySQLError{Number: 1399, Message: "in the IDLE state"}, server},
		{&mysql.MySQLError{Number: 1205}, lock},
		{&mysql.MySQLError{Number: 3572}, lock},
		{&mysql.MySQLError{Number: 1045}, server}, // a wrong password
		{errors.New("an error of the application"), 0},
	} {
		err := fmt.Errorf("database 1: %w", c.err)
		assert.Equal(t, c.want, classify(err), "%v", err)
		assert.Equal(t, c.want.Has(rm.Unavailable), isUnavailable(err), "%v", err)
	}
	for _, err := range []error{
		&net.OpError{Op: "dial", Err: io.EOF}, context.DeadlineExceeded, io.ErrUnexpectedEOF,
		driver.ErrBadConn, io.EOF, // lib/pq behind a proxy whose database is down
	} {
		assert.True(t, isUnavailable(fmt.Errorf("database 1: %w", err)), "%v", err)
	}
}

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
