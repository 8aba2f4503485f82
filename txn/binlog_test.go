package txn

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// TestCommitSurvivesCrashOfMariaDBWithBinaryLog: MariaDB is killed right after Commit has returned
// nil. It then lists a branch that it had committed in one phase as prepared (T20).
func TestCommitSurvivesCrashOfMariaDBWithBinaryLog(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s := startCopy(t, testdb.MariaDB, "log-bin=bin", "sync-binlog=1")
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	other := newSubject(t, testdb.PostgreSQL, "1")
	maria := &account{subject: &subject{direct: openSQL(t, "mysql", s.URL())}}
	maria.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	for name, c := range map[string]struct {
		cluster   func(testing.TB) *cluster
		number    int // of MariaDB; PostgreSQL has 2
		writeBoth bool
	}{
		"last resource":             {withoutServers, 3, true},
		"only writer, last":         {withoutServers, 3, false},
		"only writer, not last":     {withoutServers, 1, false},
		"only writer, with servers": {newCluster, 3, false},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, before := c.cluster(t), maria.sum(t)
			maria.Database = MariaDB(c.number, openSQL(t, "mysql", s.URL()))
			other.call(2)
			client := cluster.open(longTimeouts, maria.Database, other.Database)
			require.NoError(t, client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
				if c.writeBoth {
					require.NoError(t, other.run(tx.branchIn(other.Database), add))
				}
				return maria.run(tx.branchIn(maria.Database), add)
			}))
			s.Kill()
			require.NoError(t, s.Restart())
			require.NoError(t, client.Close(limited(t)))

			cluster.open(nil, maria.Database, other.Database)
			require.Eventually(t, func() bool { return maria.sum(t) == before+1 }, 30*time.Second,
				50*time.Millisecond, "the branch stays prepared, or was rolled back")
		})
	}
}

// TestScanAndLookupEachCompleteRevertedCommit: neither may depend on the other (T20). Lookups can
// keep the scan from the recovery connection, and recovery makes none before Config.Grace.
func TestScanAndLookupEachCompleteRevertedCommit(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s := startCopy(t, testdb.MariaDB, "log-bin=bin", "sync-binlog=1")
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	maria := &account{subject: &subject{direct: openSQL(t, "mysql", s.URL())}}
	maria.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	maria.Database = MariaDB(1, openSQL(t, "mysql", s.URL()))
	client := withoutServers(t).open(func(c *Config) { // it starts no scan during the test
		c.Grace, c.AnswerTime = time.Hour, time.Minute
	}, maria.Database)
	commitAndCrash := func() (id string) {
		require.NoError(t, client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
			id = tx.ID()
			return maria.run(tx.branchIn(maria.Database), add)
		}))
		s.Kill()
		require.NoError(t, s.Restart())
		return id
	}

	id := commitAndCrash()
	require.NoError(t, client.Outcome(limited(t), id))
	require.EqualValues(t, 1, maria.sum(t))

	commitAndCrash()
	scan := newScanner(client.dispatcher, 1)
	_, _ = scan.scan(limited(t)) // its connection has broken
	_, err := scan.scan(limited(t))
	require.NoError(t, err)
	require.EqualValues(t, 2, maria.sum(t))
}

// TestDoubtsReportsRevertedCommitAsCommitted: a prepared branch of the last resource has no visible
// decision record, but recovery can only commit it (T20).
func TestDoubtsReportsRevertedCommitAsCommitted(t *testing.T) {
	t.Parallel()
	skipShort(t)
	s := startCopy(t, testdb.MariaDB, "log-bin=bin", "sync-binlog=1")
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	maria := &account{subject: &subject{direct: openSQL(t, "mysql", s.URL())}}
	maria.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	maria.Database = MariaDB(1, openSQL(t, "mysql", s.URL()))
	client := withoutServers(t).open(longTimeouts, maria.Database)
	config := client.config
	config.Grace = time.Millisecond
	require.NoError(t, client.Close(limited(t)))

	// The branch is prepared by hand, because a crash does not always revert a commit.
	tx := xid.FromRecordKey(xid.LastResourceBit>>xid.SeqBits, 1)
	b, err := maria.manager().Begin(limited(t), client.databases.formatXID(tx, core.SetOf(1), 1))
	require.NoError(t, err)
	defer b.Release()
	require.NoError(t, maria.run(b, add))
	require.NoError(t, b.Prepare(limited(t)))

	list, err := Doubts(limited(t), config)
	require.NoError(t, err)
	require.Len(t, list, 1)
	require.Equal(t, "committed", list[0].Outcome)
}
