//go:build unix

package once_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/txn"

	"github.com/stretchr/testify/require"
)

func insertOldRows(t *testing.T, db *sql.DB, n int) {
	rows := make([]string, n)
	for i := range rows {
		rows[i] = fmt.Sprintf("('%d', '', '2020-01-01')", i)
	}
	execute(t, db, "insert into requests (id, digest, created) values "+strings.Join(rows, ","))
}

func beforeEachCommit(f func()) func(*txn.Config) {
	return withHook(func(ctx context.Context, e txn.Event) (context.Context, func(txn.Event)) {
		if e.Phase == txn.PhaseCommit {
			f()
		}
		return ctx, nil
	})
}

func TestPurgeDeletesOnlyRowsOlderThanRetention(t *testing.T) {
	r := newCluster(t, maria, pgxSQL, pgxPool).open(t)
	for _, key := range []string{"four hours old", "two hours old"} {
		r.mustSend(r.request(key), "first")
		for _, db := range r.admin {
			execute(t, db, "update requests set created = created - interval '2' hour")
		}
	}
	for _, retention := range []time.Duration{-time.Hour, 0, 30} {
		require.ErrorContains(t, r.Purge(limited(t), retention), "want at least")
	}
	require.NoError(t, r.Purge(limited(t), 3*time.Hour))
	require.Equal(t, "first", r.mustSend(r.request("two hours old"), "again"))
	require.Equal(t, "again", r.mustSend(r.request("four hours old"), "again"))
}

func TestPurgeDeletesBacklogInBatches(t *testing.T) {
	for _, driver := range []string{maria, pgxPool} {
		var commits atomic.Int64
		r := newCluster(t, driver).open(t, beforeEachCommit(func() { commits.Add(1) }))
		insertOldRows(t, r.admin[0], 12_000)
		require.NoError(t, r.Purge(limited(t), time.Hour))
		require.Equal(t, []string{"0"}, column(t, r.admin[0], "select count(*) from requests"))
		require.Greater(t, commits.Load(), int64(2), driver)
	}
}

func TestOpenPurgeBlocksNoRequest(t *testing.T) {
	c := newCluster(t, maria)
	c.Databases[0].URL += "&innodb_lock_wait_timeout=1"
	peer := c.open(t, func(c *txn.Config) { c.MaxAttempts = 1 })
	insertOldRows(t, peer.admin[0], 100)
	var errs []error
	purger := c.open(t, beforeEachCommit(func() { // the delete still has its locks
		_, err := peer.send(peer.request("k"), "during the purge")
		errs = append(errs, err)
	}))
	require.NoError(t, purger.Purge(limited(t), time.Hour))
	require.Equal(t, []error{nil}, errs)
}
