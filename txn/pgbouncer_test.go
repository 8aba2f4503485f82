package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestInterruptedStatementEndsBehindPgBouncer: like a commit that waits for a standby, pg_sleep
// does not notice a closed connection. A busy machine may deliver a cancel request too late, so
// the test makes several attempts.
func TestInterruptedStatementEndsBehindPgBouncer(t *testing.T) {
	t.Parallel()
	a := newSubject(t, testdb.PostgreSQL, "1")
	p, _ := startPgBouncer(t, a.server)
	db := PostgreSQL(1, p).adapter
	defer db.Close()
	const sleepers = " from pg_stat_activity where wait_event = 'PgSleep'"
	isSleeping := func() (is bool) {
		require.NoError(t, a.direct.QueryRow("select count(*) > 0"+sleepers).Scan(&is))
		return is
	}
	for range 10 {
		ctx, cancel := context.WithCancel(limited(t))
		done := make(chan error, 1)
		go func() {
			_, err := db.Query(ctx, "select pg_sleep(600)")
			done <- err
		}()
		for ctx.Err() == nil && !isSleeping() {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
		require.ErrorIs(t, wait(t, "the query", done), context.Canceled)
		for range 100 {
			if !isSleeping() {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
		_, err := a.direct.Exec("select pg_terminate_backend(pid, 60000)" + sleepers)
		require.NoError(t, err)
	}
	require.Fail(t, "no cancel request has reached the backend")
}

// TestOpenSkipsDatabaseThatIsDownBehindPgBouncer: the pooler accepts connections, and ends them
// with an error of its own.
func TestOpenSkipsDatabaseThatIsDownBehindPgBouncer(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	p, _ := startPgBouncer(t, b.server, "query_wait_timeout = 2")
	b.kill()
	defer func() { require.NoError(t, b.restart()) }()
	down := PostgreSQL(2, p)
	client := withoutServers(t).open(longTimeouts, a.Database, down)
	nothing := func(*Tx) error { return nil }
	require.NoError(t, client.Do(limited(t), []Database{a.Database}, nothing))
	require.ErrorContains(t, client.Do(limited(t), []Database{down}, nothing),
		"database 2 has been unavailable since Open")
}

// TestLastResourceRollsBackBeforeAbortRecord: behind a pooler, the record may need the server
// connection that the branch holds.
func TestLastResourceRollsBackBeforeAbortRecord(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("prepare", hangs)
		l.db(2).on("Decision", func(ctx context.Context) error {
			if l.db(2).activeBranches() > 0 {
				return hangs(ctx)
			}
			return nil
		})
		_, call := l.commit(1, 2)
		l.sleep(time.Minute)
		require.ErrorIs(t, call.result(), ErrAborted)
	})
}
