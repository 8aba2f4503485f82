package doubtscmd

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/server"
	"paxoscommit/txn"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startServers runs a cluster, and returns each server's address and stop function.
func startServers(t *testing.T, cluster string, size int) (addresses []string, stop []func()) {
	var sockets []net.Listener
	for range size {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		sockets, addresses = append(sockets, socket), append(addresses, socket.Addr().String())
	}
	for i, socket := range sockets {
		config := server.Config{
			Cluster: cluster, ID: i + 1, Servers: addresses, Listener: socket, Data: t.TempDir(),
			Log: slog.New(slog.DiscardHandler),
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { assert.NoError(t, server.Run(ctx, config)) })
		stop = append(stop, func() {
			cancel()
			running.Wait()
		})
		t.Cleanup(stop[i])
	}
	for _, address := range addresses {
		require.Eventually(t, func() bool {
			st, err := (&link.Dialer{Address: address}).Ask(t.Context(), cluster, size, link.AskStatus)
			return err == nil && st.Ready
		}, time.Minute, 20*time.Millisecond)
	}
	return addresses, stop
}

// votePrepared has these servers of five accept the votes of both databases, as from a service that
// then crashes. It returns the outcome: on a busy machine a leader can abort before they arrive.
func votePrepared(t *testing.T, servers []string, tx core.TxID) (outcome link.Became) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	members := core.SetOf(1, 2)
	var peers [5]link.Peer
	for i, address := range servers {
		go peers[i].Dial(ctx, &link.Dialer{Address: address, Greet: func() link.Hello {
			return link.Hello{
				Version: link.Version, Oldest: link.Oldest, Cluster: "shop", Servers: len(peers),
				IDRange: link.RangeOf(tx),
			}
		}})
		require.Eventually(t, peers[i].Up, time.Minute, 10*time.Millisecond)
	}
	require.Eventually(t, func() bool {
		for i := range servers { // again, in case a connection has timed out
			for _, n := range []uint8{1, 2} {
				peers[i].Put(&core.Message{
					Type: core.MsgPhase2a, From: core.Role{Kind: core.RM, ID: n}, Tx: tx, Members: members,
					To: core.Role{Kind: core.Acceptor, ID: uint8(i + 1)}, Votes: core.VoteOf(n, core.Prepared),
				}, false)
			}
		}
		return slices.ContainsFunc(servers, func(address string) bool {
			st, err := (&link.Dialer{Address: address}).Ask(ctx, "shop", len(peers), link.ID(tx, members))
			if err == nil {
				outcome = st.Became
			}
			return outcome == link.BecameCommitted || outcome == link.BecameAborted
		})
	}, time.Minute, 100*time.Millisecond)
	return outcome
}

// The procedure of docs/operations/replace-server.md for five servers with two lost disks. Nothing
// is typed, so a question for a heuristic decision would fail the command.
func TestSurvivingQuorumResolvesEverythingBeforeNewCluster(t *testing.T) {
	t.Parallel()
	s, do := startPostgres(t)
	do("create database second", "create table t (what text)")
	urls := []string{s.URL(), strings.Replace(s.URL(), "/postgres?", "/second?", 1)}
	var pools []*sql.DB
	for _, url := range urls {
		pool, err := sql.Open("pgx", url)
		require.NoError(t, err)
		defer pool.Close()
		pools = append(pools, pool)
	}
	old, stop := startServers(t, "shop", 5)
	voted := commitOnce(t, "shop", old, pools)
	voted.Seq++
	unvoted := voted
	unvoted.Seq++
	for what, tx := range map[string]core.TxID{"voted": voted, "unvoted": unvoted} {
		do("begin", "insert into t values ('"+what+"')",
			fmt.Sprintf("prepare transaction 'px1_shop_%x_3_1'", tx.Word()))
	}
	stop[3]()
	stop[4]()
	rows := ""
	if votePrepared(t, old[:3], voted) == link.BecameCommitted {
		rows = "voted"
	}

	edits := []string{ // these servers have no TLS
		"databases.txt", databasesFile(t, "1 "+urls[0]+"\n2 "+urls[1]),
		"--cert operator.pem --key operator.key --ca ca.pem", "",
	}
	for i, address := range old {
		edits = append(edits, fmt.Sprintf("10.0.0.%d:7501", i+1), address)
	}
	line := strings.NewReplacer(edits...).Replace(printed(t, "replace-server", "-ops doubts (.*)"))
	require.NotContains(t, line, "10.0.0.")
	args := strings.Fields(line)
	require.EventuallyWithT(t, func(attempt *assert.CollectT) { // the procedure repeats it too
		var out strings.Builder
		assert.Equal(attempt, exitDone, impatient().execute(t.Context(), "", &out, args))
		assert.Contains(attempt, out.String(), "nothing is in doubt")
	}, 2*time.Minute, 100*time.Millisecond)
	require.Equal(t, "0", value(t, pools[0], "select count(*) from pg_prepared_xacts"))
	require.Equal(t, rows, value(t, pools[0], "select coalesce(string_agg(what, ' '), '') from t"))

	next, _ := startServers(t, "shop2", 5)
	commitOnce(t, "shop2", next, pools)
}

// commitOnce runs a service for one transaction in two databases.
func commitOnce(t *testing.T, cluster string, servers []string, pools []*sql.DB) core.TxID {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a, b := txn.PostgreSQLDB(1, pools[0]), txn.PostgreSQLDB(2, pools[1])
	client, err := txn.Open(ctx, txn.Config{
		Cluster: cluster, Servers: servers, Databases: []txn.Database{a, b},
		Grace: time.Minute, AnswerTime: time.Minute, Log: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, client.Close(ctx)) }()
	tx, err := client.Begin(ctx, a, b)
	require.NoError(t, err)
	defer tx.Rollback()
	for _, branch := range []*txn.PostgresTx{a.In(tx), b.In(tx)} {
		_, err = branch.ExecContext(ctx, "create table "+cluster+" (n int)")
		require.NoError(t, err)
	}
	id, _, err := link.ParseID(tx.ID())
	require.NoError(t, err)
	require.NoError(t, tx.Commit(ctx))
	return id
}
