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
	"paxoscommit/txn/examples/once"

	"github.com/stretchr/testify/require"
)

func insertOldRows(t *testing.T, db *sql.DB, n int) {
	rows := make([]string, n)
	for i := range rows {
		rows[i] = fmt.Sprintf("('%d', '', '2020-01-01')", i)
	}
	execute(t, db, "insert into requests (id, digest, expires) values "+strings.Join(rows, ","))
}

func beforeEachCommit(f func()) func(*txn.Config) {
	return withHook(func(ctx context.Context, e txn.Event) (context.Context, func(txn.Event)) {
		if e.Phase == txn.PhaseCommit {
			f()
		}
		return ctx, nil
	})
}

// passTwoHours ages all rows.
func (r *replica) passTwoHours() {
	for _, db := range r.admin {
		execute(r.t, db, "update requests set expires = expires - interval '2' hour")
	}
}

func TestPurgeKeepsRowsOfExecutorWithLongerRetention(t *testing.T) {
	c := newCluster(t, maria, pgxSQL, pgxPool)
	short, long := c.open(t), c.open(t)
	short.Retention = time.Hour
	long.Retention = 3 * time.Hour
	short.mustSend(short.request("short"), "first")
	long.mustSend(long.request("long"), "first")
	short.mustSend(short.request("long"), "a copy does not change the expiry")

	short.passTwoHours()
	require.NoError(t, short.Purge(limited(t)))
	require.Equal(t, "again", short.mustSend(short.request("short"), "again"))
	require.Equal(t, "first", long.mustSend(long.request("long"), "again"))

	short.passTwoHours()
	require.NoError(t, short.Purge(limited(t)))
	require.Equal(t, "again", long.mustSend(long.request("long"), "again"))
}

func TestShortRetentionRunsNoWork(t *testing.T) {
	r := newCluster(t, pgxPool).open(t)
	for _, retention := range []time.Duration{-time.Hour, 0, 30, time.Hour - 1} {
		r.Retention = retention
		_, err := r.send(r.request("k"), "invalid")
		require.ErrorContains(t, err, "Executor.Retention")
	}
	r.requireLedgers()
}

func TestPurgeWithoutDatabasesFails(t *testing.T) {
	require.ErrorContains(t, once.Executor{}.Purge(limited(t)), "Databases is empty")
}

func TestSplitErrorTellsPartialPurgeFromLoss(t *testing.T) {
	for affected := range 2 {
		r := newCluster(t, maria, pgxPool).open(t)
		r.mustSend(r.request("lost"), "first")
		execute(t, r.admin[affected], "delete from requests")
		_, err := r.send(r.request("lost"), "copy")
		require.ErrorIs(t, err, once.ErrSplit)
		require.ErrorContains(t, err, "repair it")

		r.mustSend(r.request("purged"), "first")
		r.passTwoHours()
		partial := once.Executor{Client: r.Client, Databases: []txn.Database{r.Databases[affected]}}
		require.NoError(t, partial.Purge(limited(t)))
		_, err = r.send(r.request("purged"), "copy")
		require.ErrorIs(t, err, once.ErrSplit)
		require.ErrorContains(t, err, "partly purged")
		require.NotContains(t, err.Error(), "repair it")
	}
}

func TestPurgeDeletesBacklogInBatches(t *testing.T) {
	for _, driver := range []string{maria, pgxPool} {
		var commits atomic.Int64
		r := newCluster(t, driver).open(t, beforeEachCommit(func() { commits.Add(1) }))
		insertOldRows(t, r.admin[0], 12_000)
		require.NoError(t, r.Purge(limited(t)))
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
	require.NoError(t, purger.Purge(limited(t)))
	require.Equal(t, []error{nil}, errs)
}
