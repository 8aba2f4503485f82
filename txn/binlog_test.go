package txn

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// binlogMariaDB is database 1 on a MariaDB server with a binary log, which a test may crash.
type binlogMariaDB struct {
	*account
	server *testdb.Server
}

// startMariaDBWithBinlog turns off InnoDB's flush of every second, which would make a commit
// durable before the test can crash the server.
func startMariaDBWithBinlog(t *testing.T) binlogMariaDB {
	t.Helper()
	skipShort(t)
	s := startCopy(t, testdb.MariaDB,
		"log-bin=bin", "sync-binlog=1", "innodb-flush-log-at-timeout=2700")
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	m := binlogMariaDB{&account{subject: &subject{
		Database: MariaDB(1, openSQL(t, "mysql", s.URL())), direct: openSQL(t, "mysql", s.URL()),
	}}, s}
	m.admin(t, "create table things (id int primary key, n int) select 1 id, 0 n")
	return m
}

func (m binlogMariaDB) crash(t *testing.T) {
	t.Helper()
	m.server.Kill()
	require.NoError(t, m.server.Restart())
}

// revertCommit calls commit, which must add 1, and crashes the server so that the commit is
// reverted. It returns the sum that includes the commit. It tries again if a background write of
// InnoDB has made the commit durable.
func (m binlogMariaDB) revertCommit(t *testing.T, commit func()) (want int) {
	t.Helper()
	for range 5 {
		before := m.sum(t)
		commit()
		m.crash(t)
		if m.sum(t) == before {
			return before + 1
		}
		t.Log("the commit was durable before the crash")
	}
	require.FailNow(t, "no crash has reverted a commit")
	return 0
}

// prepares returns how many branches the server has prepared since it started.
func (m binlogMariaDB) prepares(t *testing.T) (n int) {
	t.Helper()
	require.NoError(t, m.direct.QueryRowContext(limited(t),
		"show global status like 'Com_xa_prepare'").Scan(new(string), &n))
	return n
}

// noScans is for a client that must leave a reverted commit to the test.
func noScans(c *Config) { c.Grace, c.AnswerTime = time.Hour, time.Minute }

// TestCommitSurvivesCrashOfMariaDBWithBinaryLog: MariaDB is killed right after Commit has returned
// nil. It then lists a branch that it had committed in one phase as prepared (T20).
func TestCommitSurvivesCrashOfMariaDBWithBinaryLog(t *testing.T) {
	t.Parallel()
	maria := startMariaDBWithBinlog(t)
	other := newSubject(t, testdb.PostgreSQL, "1")
	for name, c := range map[string]struct {
		cluster             func(testing.TB) *cluster
		number              int // of MariaDB; PostgreSQL has 2
		writeBoth, onePhase bool
	}{
		"last resource":             {withoutServers, 3, true, true},
		"only writer, last":         {withoutServers, 3, false, true},
		"only writer, not last":     {withoutServers, 1, false, false},
		"only writer, with servers": {newCluster, 3, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, want := c.cluster(t), maria.sum(t)+1
			maria.Database = MariaDB(c.number, openSQL(t, "mysql", maria.server.URL()))
			other.call(2)
			client := cluster.open(noScans, maria.Database, other.Database)
			commit := func() {
				before := maria.prepares(t)
				require.NoError(t, client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
					if c.writeBoth {
						require.NoError(t, other.run(tx.branchIn(other.Database), add))
					}
					return maria.run(tx.branchIn(maria.Database), add)
				}))
				require.Equal(t, c.onePhase, maria.prepares(t) == before, "committed in one phase")
			}
			if c.onePhase {
				want = maria.revertCommit(t, commit)
			} else {
				commit()
				maria.crash(t)
			}
			require.NoError(t, client.Close(limited(t)))

			cluster.open(nil, maria.Database, other.Database)
			require.Eventually(t, func() bool { return maria.sum(t) == want }, 30*time.Second,
				50*time.Millisecond, "the branch stays prepared, or was rolled back")
		})
	}
}

// TestScanAndLookupEachCompleteRevertedCommit: neither may depend on the other (T20). Lookups can
// keep the scan from the recovery connection, and recovery makes none before Config.Grace.
func TestScanAndLookupEachCompleteRevertedCommit(t *testing.T) {
	t.Parallel()
	maria := startMariaDBWithBinlog(t)
	client := withoutServers(t).open(noScans, maria.Database)
	var id string
	commit := func() {
		require.NoError(t, client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
			id = tx.ID()
			return maria.run(tx.branchIn(maria.Database), add)
		}))
	}

	want := maria.revertCommit(t, commit)
	require.NoError(t, client.Outcome(limited(t), id))
	require.Equal(t, want, maria.sum(t))

	want = maria.revertCommit(t, commit)
	scan := newScanner(client.dispatcher, 1)
	_, _ = scan.scan(limited(t)) // its connection has broken
	_, err := scan.scan(limited(t))
	require.NoError(t, err)
	require.Equal(t, want, maria.sum(t))
}

// TestDoubtsReportsRevertedCommitAsCommitted: a prepared branch of the last resource has no visible
// decision record, but recovery can only commit it (T20).
func TestDoubtsReportsRevertedCommitAsCommitted(t *testing.T) {
	t.Parallel()
	maria := startMariaDBWithBinlog(t)
	client := withoutServers(t).open(longTimeouts, maria.Database)
	config := client.config
	config.Grace = time.Millisecond
	require.NoError(t, client.Close(limited(t)))

	// A branch that is prepared by hand looks the same as a reverted commit, and needs no crash.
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
