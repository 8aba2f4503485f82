package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"testing"
	"time"

	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
)

func TestCheckComparesRecoveryPoolWithMainPool(t *testing.T) {
	f := newFixture(t, "stdlib", "")
	check := func(main, recovery string) error {
		p := f.useSQL(f.openDB(main, ""))
		if recovery != "" {
			p.SetRecoveryPool(f.openDB(recovery, ""))
		}
		defer p.Close()
		_, err := p.Check(f.ctx, noLog, rm.Role{})
		return err
	}
	require.NoError(t, check("postgres", ""))
	require.EqualValues(t, 1, f.wire.sessions.Load())
	require.NoError(t, check("postgres", "postgres"))
	require.ErrorContains(t, check("postgres", "template1"), "the same database")
	require.ErrorContains(t, check("postgres", "missing"), "through the pool of WithRecoveryPool")
	for _, recovery := range []string{"", "postgres"} {
		err := check("missing", recovery)
		require.Equal(t, "3D000", SQLState(err))
		require.NotContains(t, err.Error(), "WithRecoveryPool")
	}
}

// A *sql.DB from stdlib.OpenDBFromPool reports no limit, although its pgxpool.Pool has one.
func TestFullUnderlyingPoolBlocksNeitherRecoveryNorViews(t *testing.T) {
	f := newFixture(t, "pgxpool", "&pool_max_conns=3")
	db := stdlib.OpenDBFromPool(f.manager.(*PgxManager).pool)
	defer db.Close()
	for range 3 {
		f.acquire()
	}
	p := f.useSQL(db)
	ctx, cancel := context.WithTimeout(f.ctx, 20*time.Second)
	defer cancel()
	_, err := p.ListPrepared(ctx)
	require.NoError(t, err)
	_, err = p.TakeTurn(ctx, cut.Attempt{OpenSnapshots: 2})
	require.ErrorContains(t, err, "no room")
	p.Close()
	require.False(t, p.underlying.HasRecoveryPool())

	p.SetRecoveryPool(f.openDB("postgres", ""))
	defer p.Close()
	_, err = p.ListPrepared(ctx)
	require.NoError(t, err)
	require.False(t, p.underlying.HasRecoveryPool(), "WithRecoveryPool takes precedence")
}

// cancelingValue ends the context of its statement before pgx has sent it.
type cancelingValue struct{ cancel func() }

func (v cancelingValue) Value() (driver.Value, error) { v.cancel(); return int64(2), nil }

func TestUnsentStatementKeepsConnectionOfUnderlyingPool(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	db := stdlib.OpenDBFromPool(f.manager.(*PgxManager).pool)
	defer db.Close()
	p := f.useSQL(db)
	defer p.Close()
	b, err := p.Begin(f.ctx, "it")
	require.NoError(t, err)
	defer b.Release()
	const insert = "insert into t values ($1)"
	gate := b.(*SQLBranch).Gate()
	_, err = gate.ExecContext(f.ctx, insert, 1)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	_, err = gate.ExecContext(ctx, insert, cancelingValue{cancel})
	require.Error(t, err)
	require.Equal(t, 1, db.Stats().InUse)
}

func TestLibPQNeedsNoticeHandler(t *testing.T) {
	f := newFixture(t, "pq", "")
	_, err := NewSQL(1, f.openDB("postgres", ""), nil).Begin(f.ctx, "it")
	require.ErrorContains(t, err, "want txn.LibPQ(1,")
}

func TestRecoveryResetsRoleThatApplicationLeftInPool(t *testing.T) {
	f := newFixture(t, "stdlib", "")
	for range 2 {
		rows, err := f.Query(f.ctx, "select current_user")
		require.NoError(t, err)
		require.Equal(t, [][]string{{"app"}}, rows)
		f.manager.Close() // returns the connection to the pool
		require.NoError(t, f.begin().exec("set role guest").CommitOnePhase(f.ctx))
	}
}

func TestEarlyBeginIsUndoneOnlyBeforeFirstStatement(t *testing.T) {
	f := newFixture(t, "stdlib", "")
	b := f.begin()
	require.NoError(t, b.sql.Start(f.ctx, false, time.Minute))
	b.sql.undoEarlyBegin(time.Minute)
	require.False(t, b.c.isOpen(f.ctx))
	require.NoError(t, b.sql.Start(f.ctx, false, time.Minute))
	b.exec("insert into t values (1)")
	b.sql.undoEarlyBegin(time.Minute)
	require.NoError(t, b.CommitOnePhase(f.ctx))
	require.Equal(t, []string{"1"}, f.committed())
}

// keptBytes is a sql.Scanner that keeps its argument. That breaks the contract of Scan, but works
// with a plain sql.Tx of either driver.
type keptBytes [][]byte

func (k *keptBytes) Scan(value any) error {
	*k = append(*k, value.([]byte))
	return nil
}

func TestScannerKeepsBytesAsInPlainTransaction(t *testing.T) {
	for _, driver := range []string{"stdlib", "pq"} {
		f := newFixture(t, driver, "")
		plain, err := f.openDB("postgres", "").BeginTx(f.ctx, nil)
		require.NoError(t, err)
		for _, tx := range []*sql.Tx{plain, f.begin().sql.Gate().Tx()} {
			rows, err := tx.QueryContext(f.ctx, "values ('one'::bytea), (''), ('two')")
			require.NoError(t, err)
			var got keptBytes
			for rows.Next() {
				require.NoError(t, rows.Scan(&got))
			}
			require.NoError(t, errors.Join(rows.Err(), rows.Close()))
			require.Equal(t, keptBytes{[]byte("one"), {}, []byte("two")}, got, driver)
		}
		require.NoError(t, plain.Rollback())
	}
}
