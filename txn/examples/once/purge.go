package once

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"paxoscommit/txn"
)

const purgeBatchSize = 1000 // rows in one transaction

// Purge deletes the expired rows in each database, whichever executor has written them. Call it
// periodically, from any number of replicas. After an error, the next call deletes the rest.
//
// A later copy of a purged request runs again, or gets ErrSplit while some of its rows remain.
func (e Executor) Purge(ctx context.Context) error {
	if len(e.Databases) == 0 {
		return errors.New("once: Executor.Databases is empty: list all that have the table requests")
	}
	tables, err := e.tablesIn(e.Databases)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if err := e.purgeTable(ctx, t); err != nil {
			return fmt.Errorf("once: purge: %w", err)
		}
	}
	return nil
}

// purgeTable deletes the expired rows of one table, in batches.
//
// It must use read committed. At their default level, MariaDB and MySQL also lock the gaps between
// the rows that a delete scans, so no new request could insert its row.
func (e Executor) purgeTable(ctx context.Context, t table) error {
	readCommitted := []txn.Database{txn.Isolated(t.db, sql.LevelReadCommitted)}
	for {
		var deleted int64
		err := e.Client.Do(ctx, readCommitted, func(tx *txn.Tx) (err error) {
			deleted, err = t.exec(ctx, tx, t.sql.purge, purgeBatchSize)
			return err
		})
		if err != nil {
			return err
		}
		if deleted < purgeBatchSize {
			return nil
		}
	}
}
