package txn

import (
	"errors"
	"testing"
	"time"

	"paxoscommit/txn/internal/postgres"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// TestEarlyBeginIsUndoneIfUnused, and the branch's first statement begins it again.
func TestEarlyBeginIsUndoneIfUnused(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, postgresDrivers[1:], func(t *testing.T, driver string) {
		d := openDuo(withoutServers(t), newAccount(t, 1, driver), newAccount(t, 2, driver))
		for _, result := range []error{errGaveUp, nil} {
			require.ErrorIs(t, d.Do(limited(t), d.both, func(tx *Tx) error {
				require.NoError(t, d.a.change(limited(t), tx, 1, 1))
				require.Eventually(t, func() bool {
					return d.b.value(t, "select count(*) from pg_stat_activity "+
						"where state = 'idle in transaction'") == "0"
				}, waitTimeout, 50*time.Millisecond)
				require.NoError(t, d.b.change(limited(t), tx, 1, -1))
				return result
			}), result)
		}
		d.holds(t, 1, -1)
	})
}

// TestEveryHandleUsesEarlyBegunBranch: none may leave it for unused, which would be rolled back.
func TestEveryHandleUsesEarlyBegunBranch(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, postgresDrivers[1:], func(t *testing.T, driver string) {
		d := openDuo(withoutServers(t), newAccount(t, 1, driver), newAccount(t, 2, driver))
		ctx, commits := limited(t), 0
		for name, handle := range map[string]func(*Tx) querier{
			"In":  func(tx *Tx) querier { return d.a.in(tx) },
			"SQL": func(tx *Tx) querier { return d.a.std().SQL(tx) },
			"DB":  func(tx *Tx) querier { return d.a.std().DB(tx) },
			"Conn": func(tx *Tx) querier {
				conn, err := d.a.in(tx).Conn(ctx)
				require.NoError(t, err)
				return conn
			},
		} {
			for _, result := range []error{errGaveUp, nil} {
				require.ErrorIs(t, d.Do(ctx, d.both, func(tx *Tx) error {
					_, err := handle(tx).ExecContext(ctx, addOne, 1)
					return errors.Join(err, d.b.change(ctx, tx, 1, -1), result)
				}), result, name)
			}
			commits++
			d.holds(t, commits, -commits)
		}
	})
}

// TestQueryWithBeginFreesConnection, however its rows end.
func TestQueryWithBeginFreesConnection(t *testing.T) {
	t.Parallel()
	a, ctx := newAccount(t, 1, "pgxpool"), limited(t)
	client, db := withoutServers(t).open(longTimeouts, a.Database), a.Database.(*Postgres)
	const query = "select n from things where id >= $1"
	for name, first := range map[string]func(in pgx.Tx){
		"read to the end": func(in pgx.Tx) {
			rows, _ := in.Query(ctx, query, 1)
			require.Equal(t, []bool{true, true, false}, []bool{rows.Next(), rows.Next(), rows.Next()})
			require.NoError(t, rows.Err())
			require.EqualValues(t, 2, rows.CommandTag().RowsAffected())
		},
		"closed early": func(in pgx.Tx) {
			rows, _ := in.Query(ctx, query, 1)
			rows.Close()
		},
		"failed Scan": func(in pgx.Tx) {
			rows, _ := in.Query(ctx, query, 1)
			require.True(t, rows.Next())
			require.Error(t, rows.Scan(new(time.Time)))
		},
		"no row": func(in pgx.Tx) {
			require.ErrorIs(t, in.QueryRow(ctx, query, 3).Scan(new(int)), pgx.ErrNoRows)
		},
		"argument out of range": func(in pgx.Tx) {
			require.ErrorContains(t, in.QueryRow(ctx, query, int64(1)<<40).Scan(new(int)), "encode")
		},
		"options": func(in pgx.Tx) {
			require.NoError(t, in.QueryRow(ctx, "select @n::int", pgx.NamedArgs{"n": 1},
				pgx.QueryExecModeExec).Scan(new(int)))
		},
	} {
		for _, result := range []error{nil, errGaveUp, nil} { // only a known text is batched
			require.ErrorIs(t, client.Do(ctx, []Database{db}, func(tx *Tx) error {
				first(db.In(tx))
				require.NoError(t, a.change(ctx, tx, 1, 1), name)
				return result
			}), result, name)
		}
	}
	require.Equal(t, 12, a.sum(t))
}

// TestQueryWithBeginFailsAsPlainQuery: the error comes from the rows, and aborts the transaction.
func TestQueryWithBeginFailsAsPlainQuery(t *testing.T) {
	t.Parallel()
	skipShort(t)
	a, ctx := newAccount(t, 1, "pgxpool"), limited(t)
	client, db := withoutServers(t).open(longTimeouts, a.Database), a.Database.(*Postgres)
	for _, n := range []int{1, 0} {
		err := client.Do(ctx, []Database{db}, func(tx *Tx) error {
			rows, err := db.In(tx).Query(ctx, "select 1 / (n + $1) from things", n)
			require.NoError(t, err)
			rows.Close()
			require.Equal(t, n == 0, postgres.SQLState(rows.Err()) == "22012")
			return nil
		})
		require.Equal(t, n == 0, postgres.SQLState(err) == "22012", err)
	}
}
