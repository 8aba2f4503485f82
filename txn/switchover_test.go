package txn

import (
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestSwitchoverAbortsBranchThatPreparesOnOldPrimary: a switchover sets read_only between a
// transaction's writes and its commit. The promoted replica may never get the prepare (T21).
func TestSwitchoverAbortsBranchThatPreparesOnOldPrimary(t *testing.T) {
	t.Parallel()
	maria := startMariaDBWithBinlog(t)
	other := newSubject(t, testdb.PostgreSQL, "1")
	other.call(2)
	client := withoutServers(t).open(nil, maria.Database, other.Database)
	err := client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
		require.NoError(t, maria.run(tx.branchIn(maria.Database), add))
		require.NoError(t, other.run(tx.branchIn(other.Database), add))
		maria.admin(t, "set global read_only = 1")
		return nil
	})
	require.ErrorIs(t, err, ErrAborted)
	require.ErrorContains(t, err, "read-only")
	maria.holds(t, 0)
	other.holds(t, 0)
}

// TestFilteredBinaryLogOmitsRangeWithItsDecisions: a replica that had the ID range without its
// decision records would take committed transactions for aborted ones.
func TestFilteredBinaryLogOmitsRangeWithItsDecisions(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s := startCopy(t, testdb.MariaDB,
		"log-bin=bin", "sync-binlog=1", "binlog-format=MIXED", "binlog-do-db=mysql")
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	db := openSQL(t, "mysql", s.URL()) // its default database is mysql
	withoutServers(t).open(nil, MariaDB(1, db))

	rows, err := db.QueryContext(limited(t), "show binlog events")
	require.NoError(t, err)
	defer rows.Close()
	var events, info, skipped string
	for rows.Next() {
		require.NoError(t, rows.Scan(&skipped, &skipped, &skipped, &skipped, &skipped, &info))
		events += info + "\n"
	}
	require.NoError(t, rows.Err())
	require.Contains(t, events, "paxoscommit.identity", "statements pass the filter")
	require.NotContains(t, events, "insert into paxoscommit.source")
}
