package txn

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

var benchRTT = flag.Duration("rtt", 10*time.Millisecond, "round-trip time of BenchmarkNetwork")

const addToRow = "update things set n = n + $1 where id = $2"

// commitMethod is one way to change a row in each of two databases.
type commitMethod struct {
	name     string
	transfer func(ctx context.Context, rows [2]int) error
}

// commitMethods returns the methods to compare, with everything behind the network. The first three
// use only pgx.
func commitMethods(t testing.TB, n *slowNetwork, pools [2]*pgxpool.Pool) []commitMethod {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	log := &decisions{file: file, next: &batch{}}
	twoPhase := func(send func(string) error, xid string) error {
		if err := send("prepare transaction " + xid); err != nil {
			return err
		}
		return errors.Join(log.write(xid), send("commit prepared "+xid))
	}
	local := func(send func(string) error, _ string) error { return send("commit") }
	return []commitMethod{
		{"2pc", byHand(pools, true, twoPhase)},
		{"sequential-2pc", byHand(pools, false, twoPhase)},
		{"local", byHand(pools, true, local)},
		{"last-resource", throughClient(withoutServers(t), pools, false)},
		{"finally", throughClient(withoutServers(t), pools, true)},
		{"servers", throughClient(n.cluster(t, newCluster(t)), pools, false)},
	}
}

// byHand sends BEGIN together with each update, as the package does, and then calls commit. Its
// send runs a statement in both databases.
func byHand(
	pools [2]*pgxpool.Pool, isParallel bool, commit func(send func(string) error, xid string) error,
) func(context.Context, [2]int) error {
	var serial atomic.Int64
	return func(ctx context.Context, rows [2]int) (err error) {
		var conns [2]*pgxpool.Conn
		for i, p := range pools {
			if conns[i], err = p.Acquire(ctx); err != nil {
				return err
			}
			defer conns[i].Release()
			b := &pgx.Batch{}
			b.Queue("begin")
			b.Queue(addToRow, 1-2*i, rows[i])
			if err = conns[i].SendBatch(ctx, b).Close(); err != nil {
				return err
			}
		}
		return commit(func(query string) error {
			var errs [2]error
			var group sync.WaitGroup
			for i, conn := range conns {
				if group.Go(func() { _, errs[i] = conn.Exec(ctx, query) }); !isParallel {
					group.Wait()
				}
			}
			group.Wait()
			return errors.Join(errs[:]...)
		}, fmt.Sprintf("'hand%d'", serial.Add(1)))
	}
}

func throughClient(
	c *cluster, pools [2]*pgxpool.Pool, isFinally bool,
) func(context.Context, [2]int) error {
	first, last := PostgreSQL(1, pools[0]), PostgreSQL(2, pools[1])
	client := c.open(longTimeouts, first, last)
	return func(ctx context.Context, rows [2]int) error {
		return client.Do(ctx, []Database{first, last}, func(tx *Tx) error {
			if _, err := first.In(tx).Exec(ctx, addToRow, 1, rows[0]); err != nil {
				return err
			}
			second := func(ctx context.Context) error {
				_, err := last.In(tx).Exec(ctx, addToRow, -1, rows[1])
				return err
			}
			if isFinally {
				return tx.Finally(last, second)
			}
			return second(ctx)
		})
	}
}

// cluster returns c as a service sees it through the network. The servers reach each other
// directly, which no commit waits for.
func (n *slowNetwork) cluster(t testing.TB, c *cluster) *cluster {
	far := *c
	far.addrs = slices.Clone(c.addrs)
	for i, address := range c.addrs {
		far.addrs[i] = n.proxy(t, fmt.Sprint("server ", i+1), address)
	}
	return &far
}

// pool returns a pool with the same server behind the network.
func (n *slowNetwork) pool(t testing.TB, name string, direct *pgxpool.Pool) *pgxpool.Pool {
	old := direct.Config()
	target := fmt.Sprint(old.ConnConfig.Host, ":", old.ConnConfig.Port)
	config, err := pgxpool.ParseConfig(
		strings.Replace(old.ConnString(), target, n.proxy(t, name, target), 1))
	require.NoError(t, err)
	config.MaxConns = old.MaxConns
	config.ShouldPing = neverPing
	p, err := newPool(t, config)
	require.NoError(t, err)
	return p
}

// neverPing keeps results independent of pauses, after which pgxpool would ping.
func neverPing(context.Context, pgxpool.ShouldPingParams) bool { return false }

// BenchmarkNetwork compares commit methods when each database and server is one round trip of -rtt
// away. They take turns of one second. It reports the transfers a second of parallel two-phase
// commit, and for the others the median ratio to that.
func BenchmarkNetwork(b *testing.B) {
	var network slowNetwork
	pools := benchPools(b, 32)
	for i, p := range pools {
		pools[i] = network.pool(b, fmt.Sprint("database ", i+1), p)
	}
	methods := commitMethods(b, &network, pools)
	for _, load := range []struct {
		name    string
		clients int
		hot     int // the number of the database in which all clients change one row
	}{{"clients=1", 1, 0}, {"clients=32", 32, 0}, {"hot-first", 8, 1}, {"hot-last", 8, 2}} {
		run := func(b *testing.B, m commitMethod, d time.Duration) float64 {
			count, took := runClients(b, load.clients, d, func(ctx context.Context) error {
				rows := [2]int{1 + rand.IntN(benchRows), 1 + rand.IntN(benchRows)}
				if load.hot > 0 {
					rows[load.hot-1] = 1
				}
				return m.transfer(ctx, rows)
			})
			return float64(count) / took.Seconds()
		}
		b.Run(load.name, func(b *testing.B) {
			network.setRTT(0)
			for _, m := range methods { // opens connections, and fills statement caches
				run(b, m, time.Second/2)
			}
			network.setRTT(*benchRTT)
			rates := make([][]float64, len(methods))
			for b.Loop() {
				for i, m := range methods {
					rate := run(b, m, time.Second)
					if i > 0 {
						rate /= rates[0][len(rates[i])]
					}
					rates[i] = append(rates[i], rate)
				}
			}
			for i, m := range methods {
				unit := m.name + "/2pc"
				if slices.Sort(rates[i]); i == 0 {
					unit = "2pc/s"
				}
				b.ReportMetric(rates[i][len(rates[i])/2], unit)
			}
		})
	}
	network.setRTT(0)
}
