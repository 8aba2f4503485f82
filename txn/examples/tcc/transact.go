package tcc

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	maxAttempts    = 10
	requestTimeout = time.Minute // for lock waits, if a proxy hides that the caller has given up
)

// beginSQL sets no isolation level, because the steps may rely on the database's default.
const beginSQL = `
	-- Fail on a standby, whose list of branches may be stale.
	begin read write;

	-- Release the locks if this replica freezes.
	set local idle_in_transaction_session_timeout = '10s';

	-- A response promises durability, even if the database commits asynchronously by default.
	select set_config('synchronous_commit', 'on', true)
	where current_setting('synchronous_commit') <> 'remote_apply';

	-- A COMMIT statement in a step would apply it without its fence, once for each retry.
	-- PostgreSQL evaluates this cursor at the commit, and fails unless commitSQL has closed it.
	declare tcc_commit_guard cursor with hold for
	select current_setting('a TCC step must not run COMMIT')`

const commitSQL = `close tcc_commit_guard; commit`

// transact runs work in a durable local transaction. It retries deadlocks and serialization
// failures, because txn does not retry those of a custom resource.
func transact(
	ctx context.Context, pool *pgxpool.Pool, work func(context.Context, pgx.Tx) error,
) error {
	ctx, stop := context.WithTimeout(ctx, requestTimeout)
	defer stop()
	for attempt := 1; ; attempt++ {
		err := transactOnce(ctx, pool, work)
		if !isConflict(err) || attempt == maxAttempts {
			return err
		}
		time.Sleep(rand.N(time.Millisecond << attempt))
	}
}

func transactOnce(
	ctx context.Context, pool *pgxpool.Pool, work func(context.Context, pgx.Tx) error,
) error {
	tx, err := pool.BeginTx(ctx, pgx.TxOptions{BeginQuery: beginSQL, CommitQuery: commitSQL})
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx)
	if err := work(ctx, tx); err != nil {
		return err
	}
	// A canceled commit would become visible before a synchronous standby has it.
	return tx.Commit(context.WithoutCancel(ctx))
}

func isConflict(err error) bool {
	const serializationFailure, deadlockDetected = "40001", "40P01"
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) &&
		(pgErr.Code == serializationFailure || pgErr.Code == deadlockDetected)
}
