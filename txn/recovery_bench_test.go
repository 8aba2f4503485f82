package txn

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// The benchmarks of docs/transactions/recovery.md. Run each with -benchtime 1x.

// benchDatabases are two servers that sync, and a way to reach them through a slowNetwork.
type benchDatabases struct {
	b       *testing.B
	network slowNetwork
	drivers [2]string
	servers [2]*testdb.Server
	proxied [2]string // URLs
	admin   [2]*sql.DB
}

func newBenchDatabases(b *testing.B, drivers [2]string) *benchDatabases {
	d := &benchDatabases{b: b, drivers: drivers}
	for i, driver := range drivers {
		kind, name := testdb.PostgreSQL, "pgx"
		settings := []string{"max_prepared_transactions=600", "max_connections=200"}
		if driver == "mysql" {
			kind, name, settings = testdb.MariaDB, driver, nil
		}
		s := startServer(b, kind, settings...)
		b.Cleanup(func() { require.NoError(b, s.Stop()) })
		d.servers[i] = s
		d.proxied[i] = strings.Replace(s.URL(), s.Address(), d.network.proxy(b, driver, s.Address()), 1)
		var err error
		d.admin[i], err = sql.Open(name, s.URL())
		require.NoError(b, err)
		b.Cleanup(func() { d.admin[i].Close() })
		_, err = d.admin[i].Exec("create table things (id int primary key)")
		require.NoError(b, err)
	}
	return d
}

// connect returns the databases with new pools.
func (d *benchDatabases) connect(urls [2]string, size int) (all []Database) {
	for i, driver := range d.drivers {
		if driver == "pgxpool" {
			p, err := pgxpool.New(context.Background(), fmt.Sprint(urls[i], "&pool_max_conns=", size))
			require.NoError(d.b, err)
			d.b.Cleanup(p.Close)
			all = append(all, PostgreSQL(i+1, p))
			continue
		}
		db, err := sql.Open(driver, urls[i])
		require.NoError(d.b, err)
		d.b.Cleanup(func() { db.Close() })
		if driver == "mysql" {
			all = append(all, MariaDB(i+1, db))
		} else {
			all = append(all, PostgreSQLDB(i+1, db))
		}
	}
	return all
}

func (d *benchDatabases) direct() [2]string {
	return [2]string{d.servers[0].URL(), d.servers[1].URL()}
}

func (d *benchDatabases) number(i int, query string) (n float64) {
	require.NoError(d.b, d.admin[i].QueryRow(query).Scan(&n))
	return n
}

// prepared counts the branches in PostgreSQL.
func (d *benchDatabases) prepared() (n float64) {
	for i, driver := range d.drivers {
		if driver != "mysql" {
			n += d.number(i, "select count(*) from pg_prepared_xacts")
		}
	}
	return n
}

// openServices opens clients with the default Grace at the same time, behind the proxies.
func (d *benchDatabases) openServices(c *cluster, n int, log *logs) []*Client {
	all := make([]*Client, n)
	var group sync.WaitGroup
	for i := range all {
		databases := d.connect(d.proxied, 4)
		group.Go(func() {
			all[i] = c.openDoomed(func(c *Config) {
				c.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			}, databases...)
		})
	}
	group.Wait()
	return all
}

// insertInBoth begins a transaction that inserts a row into each database.
func insertInBoth(client *Client, id int) *Tx {
	tx, err := client.Begin(context.Background(), client.config.Databases...)
	must(err)
	for _, db := range client.config.Databases {
		must((&subject{}).run(tx.branchIn(db), fmt.Sprintf("insert into things values (%d)", id)))
	}
	return tx
}

// leaveOrphans builds what a crash leaves. In last-resource mode every other branch has a commit
// record.
func (d *benchDatabases) leaveOrphans(c *cluster, n int) {
	ctx, client := context.Background(), c.open(longTimeouts, d.connect(d.direct(), 4)...)
	for id := range n {
		tx := insertInBoth(client, id)
		tx.ended = true
		for num, b := range tx.branches[1:3] {
			switch {
			case num == 0 || len(c.addrs) > 0:
				must(b.Prepare(ctx))
				b.Release()
			case id%2 == 0:
				must(b.commitWithDecision(ctx, tx.id))
			default:
				must(b.Rollback(ctx))
			}
		}
	}
	must(client.Close(ctx))
}

// victimVariable has the cluster and the URLs for the process that killVictim starts.
const (
	victimVariable = "TXN_TEST_VICTIM"
	victimCommits  = 100
)

// killVictim sends SIGKILL to a process in the middle of its commits.
func (d *benchDatabases) killVictim(c *cluster) {
	cmd := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkRecovery$")
	urls := d.direct()
	cmd.Env = append(os.Environ(), victimVariable+"="+c.name+" "+urls[0]+" "+urls[1])
	out, err := cmd.CombinedOutput()
	require.ErrorContains(d.b, err, "killed", "%s", out)
}

// runVictim holds half of its commits before the decision, and half after it.
func runVictim(b *testing.B, fields []string) {
	d, c := &benchDatabases{b: b, drivers: [2]string{"pgxpool", "pgxpool"}}, withoutServers(b)
	c.name = fields[0]
	var deciding, held atomic.Int64
	client := c.open(func(c *Config) {
		longTimeouts(c)
		c.stage = func(name string) {
			if name == "decided" || name == "decide" && deciding.Add(1)%2 == 0 {
				if held.Add(1) == victimCommits {
					must(syscall.Kill(os.Getpid(), syscall.SIGKILL))
				}
				time.Sleep(waitTimeout)
			}
		}
	}, d.connect([2]string(fields[1:]), victimCommits)...)
	var all []*Tx
	for id := range victimCommits {
		all = append(all, insertInBoth(client, id))
	}
	var group sync.WaitGroup
	for _, tx := range all {
		group.Go(func() { must(tx.Commit(context.Background())) })
	}
	group.Wait()
}

// BenchmarkRecovery measures the recovery of orphans at a round trip of 10 ms. Meanwhile one
// service calls Begin every 200 ms, each time with an expired ID range.
func BenchmarkRecovery(b *testing.B) {
	if text := os.Getenv(victimVariable); text != "" {
		runVictim(b, strings.Fields(text))
	}
	for _, c := range []struct {
		name, first, last string
		orphans, services int
	}{
		{"few", "pgxpool", "pgxpool", 50, 1},
		{"one", "pgxpool", "pgxpool", 500, 1},
		{"ten", "pgxpool", "pgxpool", 500, 10},
		{"sql", "pgx", "pgx", 500, 1},
		{"mariadb", "pgxpool", "mysql", 500, 1},
		{"paxos", "pgxpool", "pgxpool", 500, 1},
		{"kill", "pgxpool", "pgxpool", victimCommits, 3},
	} {
		b.Run(c.name, func(b *testing.B) {
			d, cluster, log := newBenchDatabases(b, [2]string{c.first, c.last}), withoutServers(b), &logs{}
			if c.name == "paxos" {
				cluster.startAll()
			}
			d.network.setRTT(10 * time.Millisecond)
			var services []*Client
			if c.name == "kill" {
				services = d.openServices(cluster, c.services, log)
				d.killVictim(cluster)
			} else {
				d.leaveOrphans(cluster, c.orphans)
			}
			begun, requests, dials := time.Now(), d.network.requests.Load(), d.network.dials.Load()
			if services == nil {
				services = d.openServices(cluster, c.services, log)
			}
			d.measureRecovery(services[0], begun)
			time.Sleep(2 * time.Second) // for operations that come too late
			b.ReportMetric(float64(d.network.requests.Load()-requests), "requests")
			b.ReportMetric(float64(d.network.dials.Load()-dials), "connections")
			b.ReportMetric(float64(log.count("\n")), "log-lines")
			const rows = "select count(*) from things"
			require.Equal(b, d.number(0, rows), d.number(1, rows))
		})
	}
}

func (d *benchDatabases) measureRecovery(healthy *Client, begun time.Time) {
	var done atomic.Bool
	var slowest time.Duration
	var group sync.WaitGroup
	group.Go(func() {
		for ; !done.Load(); time.Sleep(200 * time.Millisecond) {
			healthy.lastResource.allocatorFor(core.FullSet(2)).isUnknown.Store(true)
			asked := time.Now()
			tx, err := healthy.Begin(context.Background(), healthy.config.Databases...)
			if slowest = max(slowest, time.Since(asked)); err == nil {
				tx.Rollback()
			}
		}
	})
	goroutines := 0
	for ; d.prepared() > 0 && time.Since(begun) < 2*waitTimeout; time.Sleep(50 * time.Millisecond) {
		goroutines = max(goroutines, runtime.NumGoroutine())
	}
	d.b.ReportMetric(time.Since(begun).Seconds(), "s")
	done.Store(true)
	group.Wait()
	require.Zero(d.b, d.prepared())
	d.b.ReportMetric(0, "ns/op")
	d.b.ReportMetric(slowest.Seconds(), "slowest-Begin-s")
	d.b.ReportMetric(float64(goroutines), "goroutines")
}

// BenchmarkIdleService counts the requests of a service that does nothing.
func BenchmarkIdleService(b *testing.B) {
	for _, driver := range []string{"pgxpool", "pgx", "mysql"} {
		for mode, newCluster := range map[string]func(testing.TB) *cluster{
			"last-resource": withoutServers, "paxos": newCluster,
		} {
			b.Run(driver+"/"+mode, func(b *testing.B) {
				const services, seconds = 4, 15
				d := newBenchDatabases(b, [2]string{driver, driver})
				d.openServices(newCluster(b), services, &logs{})
				time.Sleep(2 * time.Second)
				before := d.network.requests.Load()
				time.Sleep(seconds * time.Second)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(d.network.requests.Load()-before)/seconds/services/2, "requests/s")
			})
		}
	}
}

// BenchmarkMultixacts runs 32 transactions at a time, with one ID range for all or for each. It
// also counts the requests that delete a range and its marker row.
func BenchmarkMultixacts(b *testing.B) {
	const workers, each = 32, 50
	for _, ranges := range []int{1, workers} {
		b.Run(fmt.Sprint("ranges=", ranges), func(b *testing.B) {
			d, c := newBenchDatabases(b, [2]string{"pgxpool", "pgxpool"}), withoutServers(b)
			databases, clients := d.connect(d.direct(), workers), make([]*Client, ranges)
			for i := range clients {
				clients[i] = c.open(longTimeouts, databases...)
			}
			var group sync.WaitGroup
			for w := range workers {
				group.Go(func() {
					for i := range each {
						must(insertInBoth(clients[w%ranges], w*each+i).Commit(context.Background()))
					}
				})
			}
			group.Wait()
			cleaner := c.open(longTimeouts, d.connect(d.proxied, 1)...)
			for _, db := range d.admin {
				_, err := db.Exec("update paxoscommit.source set begun = '2001-01-01' " +
					"where members <> ''; checkpoint")
				require.NoError(b, err)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(d.number(1, "select next_multixact_id::text::float8 - 1 "+
				"from pg_control_checkpoint()")/workers/each, "multixacts/tx")
			before := d.network.requests.Load()
			must(cleaner.collector.collect(context.Background(), 2))
			must(cleaner.collector.collect(context.Background(), 1))
			b.ReportMetric(float64(d.network.requests.Load()-before), "cleanup-requests")
		})
	}
}

// BenchmarkServerGrowth measures what a server keeps on disk for each Open with one transaction.
func BenchmarkServerGrowth(b *testing.B) {
	const opens = 1000
	c, first, second := withoutServers(b), newShelf(1), newShelf(2)
	c.keep, c.logSize = 1, 4096 // so that outcomes do not count, and the log is compacted
	c.startAll()
	size := func() int64 { return logSize(b, c.data+"/1") + logSize(b, c.data+"/1/servers") }
	before := size()
	for range opens {
		client := c.open(longTimeouts, first, second)
		tx, err := client.Begin(context.Background(), first, second)
		must(err)
		must(tx.Commit(context.Background()))
		must(client.Close(context.Background()))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(size()-before)/opens, "bytes/Open")
}
