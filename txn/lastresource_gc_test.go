package txn

import (
	"context"
	"fmt"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// These tests cover the rules of rm.DecisionLog.

// TestDecisionLookupForcesDurability: MariaDB shows a commit before it is durable, and PostgreSQL
// before its standby has it. So a client trusts a decision only after it has written to its record.
func TestDecisionLookupForcesDurability(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			tx := begin(t, withoutServers(t).open(longTimeouts, a.Database, b.Database), 1, 1, a, b)
			require.NoError(t, tx.Commit(limited(t)))
			source, seq := xid.RecordKey(tx.id)
			for i, must := range []bool{false, true} {
				v, err := b.Decision(limited(t), tx.id, must)
				require.NoError(t, err)
				require.Equal(t, core.Committed, v)
				var writes int
				require.NoError(t, b.direct.QueryRow(fmt.Sprintf("select asked from paxoscommit.decision "+
					"where source = %d and seq = %d", source, seq)).Scan(&writes))
				require.Equal(t, i+1, writes)
			}
		})
	}
}

// TestOutcomeDoesNotAbortYoungTransaction: a client queries a transaction that another one is about
// to commit.
func TestOutcomeDoesNotAbortYoungTransaction(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database)
	tx := begin(t, client, 1, 1, a, b)
	defer tx.Rollback()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	var unknown *UnknownError
	require.ErrorAs(t, client.Outcome(ctx, tx.ID()), &unknown)
	require.NoError(t, tx.Commit(limited(t)))
}

// TestRangeIsRetainedWhileBranchIsPrepared: the range has expired, and the first database still has
// a prepared branch of it. The decision is retained until that branch is resolved.
func TestRangeIsRetainedWhileBranchIsPrepared(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	c := withoutServers(t)
	cleaner := c.open(func(c *Config) { c.Grace = time.Hour }, a.Database, b.Database)
	c.crashService(t, "decided", 1, a, b)
	_, err := b.direct.Exec("update paxoscommit.source set begun = begun - interval '2 days' "+
		"where cluster = $1", c.name)
	require.NoError(t, err)
	require.NoError(t, cleaner.collector.collect(limited(t), 2))
	names, err := c.prepared(a)
	require.NoError(t, err)
	require.Len(t, names, 1)
	found, _ := cleaner.databases.parseXID(names[0])
	v, err := b.Decision(limited(t), found.Tx, false)
	require.NoError(t, err)
	require.Equal(t, core.Committed, v)
	c.open(nil, PostgreSQL(1, pool(t, a.server)), PostgreSQL(2, pool(t, b.server)))
	require.Equal(t, 1, settled(t, c, a, b))
}

// TestNoCommitWhileRangeIsDeleted: garbage collection has found no prepared branch of a range,
// and deletes it. A concurrent commit would lose its record at once, so it waits, and then aborts.
func TestNoCommitWhileRangeIsDeleted(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(longTimeouts, a.Database, b.Database)
			tx := begin(t, client, 1, 1, a, b)
			done := make(chan error, 1)
			require.NoError(t, adapterOf(b).DeleteRange(limited(t), rangeOf(client), func() error {
				go func() { done <- tx.Commit(limited(t)) }()
				time.Sleep(500 * time.Millisecond) // enough for a commit that does not wait
				return nil
			}))
			require.ErrorIs(t, wait(t, "the commit", done), ErrAborted)
			require.Zero(t, settled(t, c, a, b))
		})
	}
}

// TestExhaustedRangeIsReplaced: a range has 65,535 IDs. The next transaction gets a new range,
// because its ID would otherwise belong to one that no database knows.
func TestExhaustedRangeIsReplaced(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	client := withoutServers(t).open(longTimeouts, a.Database, b.Database)
	require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	client.lastResource.allocatorFor(core.FullSet(2)).seq = 1<<xid.SeqBits - 2
	for range 3 {
		require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	}
}
