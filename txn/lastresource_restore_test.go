package txn

import (
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// These tests restore, copy or lose a database while another one holds the decisions.

// TestRestoredLastResourceReportsNoFalseAbort: its backup is older than a decision, which it must
// not report as an abort.
func TestRestoredLastResourceReportsNoFalseAbort(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("copies databases: make test-all runs it")
	}
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(func(c *Config) {
				longTimeouts(c)
				c.hour = 6 * time.Second // so a minute is a tenth of a second
			}, a.Database, b.Database)
			transfer := func() (id string) {
				require.Eventually(t, func() bool { // the pool has broken connections
					tx, err := client.Begin(limited(t), a.Database, b.Database)
					if err != nil {
						return false
					}
					defer tx.Rollback()
					id = tx.ID()
					return a.run(tx.branchIn(a.Database), add) == nil &&
						b.run(tx.branchIn(b.Database), add) == nil &&
						tx.Commit(limited(t)) == nil
				}, time.Minute, 10*time.Millisecond)
				return id
			}
			before := transfer()
			require.NoError(t, b.server.Save())
			after := transfer()
			require.NoError(t, b.server.Restore())
			transfer()
			var last Database = MariaDB(2, b.direct)
			if b.direct.SetMaxIdleConns(0); kind == testdb.PostgreSQL { // they are broken
				last = PostgreSQL(2, pool(t, b.server))
			}
			next := c.open(nil, PostgreSQL(1, pool(t, a.server)), last)
			require.NoError(t, next.Outcome(limited(t), before))
			require.ErrorIs(t, next.Outcome(limited(t), after), ErrForgotten)
		})
	}
}

// TestGarbageCollectionDetectsCopyOfParticipant: a staging service has a copy of the first database
// and, by mistake, the real last resource. The copy has no prepared branch. Garbage collection must
// not delete decisions that the real first database needs.
func TestGarbageCollectionDetectsCopyOfParticipant(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	wrong := newSubject(t, testdb.PostgreSQL, "wrong")
	c := withoutServers(t)
	require.NoError(t, c.open(nil, wrong.Database).Close(limited(t))) // creates its tables
	defer wrong.direct.Exec("drop schema paxoscommit cascade")        //nolint:errcheck // a test
	c.crashService(t, "decided", 1, a, b)
	var name, bits string
	require.NoError(t, a.direct.QueryRow("select name, bits from paxoscommit.identity").
		Scan(&name, &bits))
	_, err := wrong.direct.Exec("update paxoscommit.identity set name = $1, bits = $2", name, bits)
	require.NoError(t, err)
	staging := c.open(func(c *Config) { c.Grace, c.hour = time.Hour, time.Millisecond },
		PostgreSQL(1, pool(t, wrong.server)), PostgreSQL(2, pool(t, b.server)))
	require.NoError(t, staging.collector.collect(limited(t), 2))
	c.open(nil, a.Database, b.Database)
	require.Equal(t, 1, settled(t, c, a, b))
}

// TestDecisionsAreRetainedForMissingParticipant: the last resource retains its decisions, and logs
// that after a week.
func TestDecisionsAreRetainedForMissingParticipant(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(longTimeouts, a.Database, b.Database)
			require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
			var log logs
			next := c.open(func(c *Config) {
				log.use(c)
				c.hour = 10 * time.Millisecond
			}, b.Database)
			require.Eventually(t, log.has("decision records retained for over a week"), time.Minute,
				10*time.Millisecond)
			isKnown, err := next.databases.decisionLog(2).HasRange(limited(t), rangeOf(client))
			require.NoError(t, err)
			require.True(t, isKnown)
		})
	}
}

// TestParticipantWithoutSchemaIsRejected: without a database ID, garbage collection could not tell
// it from another database, and would delete decisions that it needs.
func TestParticipantWithoutSchemaIsRejected(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.MariaDB)
	for _, q := range []string{"drop owned by porter", "drop role porter"} {
		_, _ = a.direct.Exec(q) // the first time there is no such role
	}
	_, err := a.direct.Exec("create role porter login")
	require.NoError(t, err)
	config := a.Database.(*Postgres).pool.Config()
	config.ConnConfig.User = "porter"
	p, err := newPool(t, config)
	require.NoError(t, err)
	c := withoutServers(t)
	_, err = Open(limited(t), Config{
		Cluster: c.name, Databases: []Database{PostgreSQL(1, p), b.Database}, Log: c.logger,
		allowUnsynced: true,
	})
	require.ErrorContains(t, err, "database 1: no schema paxoscommit")
}

// TestLastResourceRecreatesLostTables: it is restored from a backup that is older than the schema.
// Clients create the tables again, and continue.
func TestLastResourceRecreatesLostTables(t *testing.T) {
	t.Parallel()
	for _, kind := range deciders {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			c := withoutServers(t)
			client := c.open(nil, a.Database, b.Database)
			require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
			_, err := b.direct.Exec("drop schema paxoscommit" +
				map[testdb.Kind]string{testdb.PostgreSQL: " cascade"}[kind])
			require.NoError(t, err)
			require.Eventually(t, func() bool {
				return begin(t, client, 1, 1, a, b).Commit(limited(t)) == nil
			}, time.Minute, 100*time.Millisecond)
			require.Equal(t, 2, settled(t, c, a, b))
		})
	}
}

// TestConnectionIsReleasedIfOutcomeExpired: the last resource does not respond, and then lacks the
// ID range. The other branch stays prepared, and its connection returns to the pool.
func TestConnectionIsReleasedIfOutcomeExpired(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	toLast, c := newTap(t, b), withoutServers(t)
	var client *Client
	client = c.open(func(config *Config) {
		longTimeouts(config)
		config.stage = func(name string) {
			switch name {
			case "decide":
				toLast.arm("commit\x00", lost)
			case "decided":
				require.NoError(t, adapterOf(b).DeleteRange(limited(t), rangeOf(client),
					func() error { return nil }))
			}
		}
	}, a.Database, b.Database)
	tx := begin(t, client, 1, 1, a, b)
	var unknown *UnknownError
	require.ErrorAs(t, tx.Commit(limited(t)), &unknown)
	_, err := b.Decision(limited(t), tx.id, true)
	require.ErrorIs(t, err, rm.ErrUnknownRange)
	require.Eventually(t, func() bool {
		return a.Database.(*Postgres).pool.Stat().AcquiredConns() == 0
	}, time.Minute, time.Millisecond)
	names, err := c.prepared(a)
	require.NoError(t, err)
	require.Len(t, names, 1)
	require.NoError(t, a.Resolve(limited(t), names[0], false))
}

// TestCommitSurvivesDeallocatedStatements: a pooler or the application deallocates a session's
// prepared statements. That aborts one transaction, and later ones do without.
func TestCommitSurvivesDeallocatedStatements(t *testing.T) {
	t.Parallel()
	a, b := pair(t, testdb.PostgreSQL)
	config := b.Database.(*Postgres).pool.Config()
	config.MaxConns = 1
	p, err := newPool(t, config)
	require.NoError(t, err)
	b.Database = PostgreSQL(2, p)
	c := withoutServers(t)
	client := c.open(longTimeouts, a.Database, b.Database)
	require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	tx := begin(t, client, 1, 1, a, b)
	require.NoError(t, b.run(tx.branchIn(b.Database), "deallocate paxoscommit"))
	require.ErrorIs(t, tx.Commit(limited(t)), ErrAborted)
	for range 2 {
		require.NoError(t, begin(t, client, 1, 1, a, b).Commit(limited(t)))
	}
	require.Equal(t, 3, settled(t, c, a, b))
}
