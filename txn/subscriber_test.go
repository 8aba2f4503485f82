package txn

import (
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSubscriberGetsEachCommittedBranchOnce: the manual recommends CREATE SUBSCRIPTION for a copy
// of a database in use. Branches are prepared before and after it, and half of them commit.
func TestSubscriberGetsEachCommittedBranchOnce(t *testing.T) {
	t.Parallel()
	skipShort(t)
	start := func() drillServer {
		settings := append(testdb.PostgreSQL.Recommended(), "wal_level=logical")
		s := adopt(t, testdb.PostgreSQL, startCopy(t, testdb.PostgreSQL, settings...))
		s.exec("create table copied (id text)") // without a key, so that a duplicate shows
		return s
	}
	publisher, subscriber := start(), start()
	prepare := func(ids ...string) {
		for _, id := range ids {
			publisher.paste("begin; insert into copied values ('" + id + "'); " +
				"prepare transaction '" + id + "';")
		}
	}
	awaitValue := func(s drillServer, query, want string) {
		await(t, query, func(c *assert.CollectT) {
			require.Equal(c, want, s.row(c, "select ("+query+") as v")["v"])
		})
	}
	const rowsSQL = "select string_agg(id, '' order by id) from copied"

	publisher.exec("create publication p for table copied")
	prepare("a", "b")
	created := make(chan error, 1)
	go func() {
		created <- subscriber.Paste("create subscription s connection '" + publisher.URL() +
			"' publication p;")
	}()
	awaitValue(publisher, "select count(*) from pg_locks where not granted", "1")
	publisher.paste("commit prepared 'a'; rollback prepared 'b';")
	require.NoError(t, wait(t, "the subscription", created))
	awaitValue(subscriber, rowsSQL, "a")

	prepare("c", "d")
	publisher.exec("insert into copied values ('e')")
	awaitValue(subscriber, rowsSQL, "ae")
	awaitValue(subscriber, "select count(*) from pg_prepared_xacts", "0")
	publisher.paste("rollback prepared 'd'; commit prepared 'c';")
	awaitValue(subscriber, rowsSQL, "ace")
}
