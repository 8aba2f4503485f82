package once

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"paxoscommit/txn"
)

const (
	minRetention   = time.Hour // a shorter one is probably unset, or lacks its unit
	purgeBatchSize = 1000      // rows in one transaction
)

// Purge deletes the rows that are older than retention, in each database. Call it periodically,
// from any number of replicas. After an error, the next call deletes the rest.
//
// The retention must outlast every retry and every repair, and must be at least an hour. A copy
// that arrives later runs again, or gets ErrSplit while only some of its rows are deleted.
func (e Executor) Purge(ctx context.Context, retention time.Duration) error {
	if retention < minRetention {
		return fmt.Errorf("once: the retention is %v: want at least %v", retention, minRetention)
	}
	tables, err := e.tablesIn(e.Databases)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if err := e.purgeTable(ctx, t, retention); err != nil {
			return fmt.Errorf("once: purge: %w", err)
		}
	}
	return nil
}

// purgeTable deletes the old rows of one table, in batches.
//
// It must use read committed. At their default level, MariaDB and MySQL also lock the gaps between
// the rows that a delete scans, so no new request could insert its row.
func (e Executor) purgeTable(ctx context.Context, t table, retention time.Duration) error {
	readCommitted := []txn.Database{txn.Isolated(t.db, sql.LevelReadCommitted)}
	seconds := int64(retention.Seconds())
	for {
		var deleted int64
		err := e.Client.Do(ctx, readCommitted, func(tx *txn.Tx) (err error) {
			deleted, err = t.exec(ctx, tx, t.sql.purge, seconds, purgeBatchSize)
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
