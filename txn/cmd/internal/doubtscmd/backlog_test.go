package doubtscmd

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"

	"github.com/stretchr/testify/require"
)

const orphans = 100

// backlog is a bank whose server counts its statements.
type backlog struct {
	*bank
	server *testdb.Server
}

func newBacklog(t *testing.T) backlog {
	s, _ := startPostgres(t)
	require.NoError(t, s.Reconfigure(fmt.Sprint("max_prepared_transactions=", orphans+10),
		"shared_preload_libraries=pg_stat_statements"))
	run(t, s.URL(), "create extension pg_stat_statements")
	return backlog{newBank(t, "dev", nil, newDatabase(t, s, "stock"), newDatabase(t, s, "shop")), s}
}

// crashMany leaves orphans in database 1, and returns their IDs. Every other one has committed.
func (b backlog) crashMany(n int) (ids []string) {
	var prepares, decisions []string
	for i := range n {
		word := b.nextWord()
		ids = append(ids, fmt.Sprintf("%x_3", word))
		prepares = append(prepares, "begin", "prepare transaction 'pd1_dev_"+ids[i]+"_1'")
		if i%2 == 0 {
			decisions = append(decisions, fmt.Sprintf("(%d, %d, 1)", word>>16, word&0xffff))
		}
	}
	run(b.t, b.urls[1], "insert into paxoscommit.decision (source, seq, committed) values "+
		strings.Join(decisions, ", "))
	run(b.t, b.urls[0], prepares...)
	return ids
}

func TestFinishSharesScanOfBacklog(t *testing.T) {
	t.Parallel()
	b := newBacklog(t)
	ids := b.crashMany(orphans)
	text := b.doubts(exitDone, "finish")
	for i, id := range ids {
		require.Contains(t, text, id+": "+[]string{committed, aborted}[i%2]+"\n")
	}
	b.requireMoved(0)
	const countScans = "select sum(calls) from pg_stat_statements " +
		"where query like '%pg_is_in_recovery()::text%pg_prepared_xacts%'"
	scans, err := strconv.Atoi(value(t, connect(t, b.server.URL()), countScans))
	require.NoError(t, err)
	require.Less(t, scans, 2*orphans, "Client.Finish needs four for each")
}

// The command's client has resolved one branch of each transaction, and most have another.
func TestBacklogNeedsScanAndReceipts(t *testing.T) {
	t.Parallel()
	b := newBacklog(t)
	ids := b.crashMany(minBacklog + 1)
	config := quiet()
	config.Cluster, config.Grace, config.AnswerTime = "dev", 100*time.Millisecond, time.Minute
	config.Databases = []txn.Database{txn.PostgreSQLDB(1, connect(t, b.urls[0]))} // no last resource
	client, err := txn.Open(t.Context(), config)
	require.NoError(t, err)
	defer func() { require.NoError(t, client.Close(t.Context())) }()
	run(t, b.urls[0], "commit prepared 'pd1_dev_"+ids[0]+"_1'",
		"rollback prepared 'pd1_dev_"+ids[1]+"_1'")

	c := command{applied: applied{outcomes: map[string]string{}}}
	var list []txn.Doubt
	for i, id := range ids {
		c.applied.outcomes[id], list = []string{committed, aborted}[i%2], append(list, txn.Doubt{ID: id})
	}
	up := []database{{probe: connect(t, b.urls[0]), connectTime: time.Minute}}
	require.Equal(t, map[string]string{ids[0]: committed, ids[1]: aborted},
		c.awaitBacklog(t.Context(), client, up, list))
	run(t, b.urls[0], "create table paxoscommit.receipt (n int)")
	require.Equal(t, map[string]string{ids[0]: committed},
		c.awaitBacklog(t.Context(), client, up, list))
}
