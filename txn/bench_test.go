package txn

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// decisions is the log of a two-phase commit coordinator, with group commit.
type decisions struct {
	file *os.File
	mu   sync.Mutex
	next *batch
	sync sync.Mutex
}

type batch struct {
	once sync.Once
	err  error
}

func (d *decisions) write(name string) error {
	d.mu.Lock()
	_, err := d.file.WriteString(name + "\n")
	mine := d.next
	d.mu.Unlock()
	mine.once.Do(func() {
		d.sync.Lock()
		defer d.sync.Unlock()
		d.mu.Lock()
		d.next = &batch{}
		d.mu.Unlock()
		mine.err = d.file.Sync()
	})
	if err == nil {
		err = mine.err
	}
	return err
}

// BenchmarkTransfer compares a transfer between two PostgreSQL servers, in both commit modes, with
// two-phase commit with a synced log in this process. They alternate every half second. It reports
// the throughput of each, and the median ratio to two-phase commit, with the quartiles. The
// processor time of a transfer is that of this process, including the three servers, and that of
// the databases.
func BenchmarkTransfer(b *testing.B) {
	for _, clients := range []int{1, 8, 32, 320} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) { compare(b, clients) })
	}
}

const benchRows = 100_000

// benchPools starts two PostgreSQL servers that sync, each with the table things.
func benchPools(b *testing.B, clients int) (pools [2]*pgxpool.Pool) {
	for i := range pools {
		s := startServer(b, testdb.PostgreSQL, fmt.Sprint("max_connections=", clients+20),
			fmt.Sprint("max_prepared_transactions=", clients+20))
		b.Cleanup(func() { require.NoError(b, s.Stop()) })
		config := pool(b, s).Config()
		config.MaxConns = int32(clients + 2)
		config.ShouldPing = neverPing
		p, err := newPool(b, config)
		require.NoError(b, err)
		_, err = p.Exec(b.Context(), fmt.Sprintf("create table things (id int primary key, n int); "+
			"insert into things select i, 0 from generate_series(1, %d) i", benchRows))
		require.NoError(b, err)
		pools[i] = p
	}
	return pools
}

func compare(b *testing.B, clients int) {
	pools := benchPools(b, clients)
	dbs := [2]*Postgres{PostgreSQL(1, pools[0]), PostgreSQL(2, pools[1])}
	served := newCluster(b).open(longTimeouts, dbs[0], dbs[1])
	serverless := withoutServers(b).open(longTimeouts, dbs[0], dbs[1])
	file, err := os.Create(filepath.Join(b.TempDir(), "log"))
	require.NoError(b, err)
	defer file.Close()
	log := &decisions{file: file, next: &batch{}}
	commit := func(t *Tx) error { return t.Commit(context.Background()) }
	ways := []struct {
		name   string
		client *Client
		end    func(*Tx) error
	}{
		{"2pc", served, func(t *Tx) error { return t.twoPhase(log) }},
		{"servers", served, commit},
		{"serverless", serverless, commit},
	}
	var count, spent, busy, busyDBs [3]float64
	var rates [3][]float64
	for _, way := range ways { // opens connections, and fills statement caches
		turn(b, way.client, dbs, clients, way.end)
	}
	for b.Loop() {
		for i, way := range ways {
			beforeDBs, before := databaseTime(b, dbs), processorTime()
			n, took := turn(b, way.client, dbs, clients, way.end)
			count[i], spent[i] = count[i]+float64(n), spent[i]+took.Seconds()
			busy[i] += processorTime() - before
			busyDBs[i] += databaseTime(b, dbs) - beforeDBs
			rates[i] = append(rates[i], float64(n)/took.Seconds())
		}
	}
	for i, way := range ways {
		b.ReportMetric(count[i]/spent[i], way.name+"/s")
		b.ReportMetric(busy[i]*1e6/count[i], "us-cpu/"+way.name)
		b.ReportMetric(busyDBs[i]*1e6/count[i], "us-db/"+way.name)
		if i == 0 {
			continue
		}
		for round := range rates[i] {
			rates[i][round] /= rates[0][round]
		}
		slices.Sort(rates[i])
		for quarter, name := range []string{1: "-low", "", "-high"} {
			if quarter > 0 {
				b.ReportMetric(rates[i][len(rates[i])*quarter/4], way.name+"/2pc"+name)
			}
		}
	}
}

// processorTime is how many seconds this process has used.
func processorTime() float64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		panic(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}

// databaseTime is how many seconds the databases' processes have used, as Linux reports it.
func databaseTime(b *testing.B, dbs [2]*Postgres) (seconds float64) {
	processes, err := filepath.Glob("/proc/[0-9]*")
	require.NoError(b, err)
	var mains [2]int
	for i, db := range dbs {
		require.NoError(b, db.adapter.RecoveryPool().QueryRow(b.Context(),
			"select split_part(pg_read_file('postmaster.pid'), chr(10), 1)::int").Scan(&mains[i]))
	}
	for _, process := range processes {
		text, _ := os.ReadFile(process + "/stat") // or the process has exited
		_, text, _ = bytes.Cut(text, []byte(") "))
		var parent, user, system, none int
		var state string
		_, err := fmt.Sscan(string(text), &state, &parent, &none, &none, &none, &none, &none, &none,
			&none, &none, &none, &user, &system)
		if err == nil && slices.Contains(mains[:], parent) {
			seconds += float64(user+system) / 100
		}
	}
	return seconds
}

// turn makes transfers for half a second.
func turn(
	b *testing.B, client *Client, dbs [2]*Postgres, clients int, end func(*Tx) error,
) (int, time.Duration) {
	return runClients(b, clients, time.Second/2, func(ctx context.Context) error {
		tx, err := client.Begin(ctx, dbs[0], dbs[1])
		for i := 0; i < 2 && err == nil; i++ {
			_, err = dbs[i].In(tx).Exec(ctx, addToRow, 1-2*i, 1+rand.IntN(benchRows))
		}
		if err == nil {
			err = end(tx)
		}
		return err
	})
}

// runClients repeats a transfer in each client for a time. It returns how many have ended, and when
// the last one did.
func runClients(
	b *testing.B, clients int, d time.Duration, transfer func(context.Context) error,
) (int, time.Duration) {
	var group sync.WaitGroup
	var count atomic.Int64
	start := time.Now()
	for range clients {
		group.Go(func() {
			for time.Since(start) < d {
				if err := transfer(context.Background()); err != nil {
					b.Error(err)
					return
				}
				count.Add(1)
			}
		})
	}
	group.Wait()
	return int(count.Load()), time.Since(start)
}

// twoPhase commits with a coordinator in this process.
func (t *Tx) twoPhase(log *decisions) error {
	t.ended = true
	ctx := context.Background()
	err := each(t.participants, func(num uint8) error { return t.branches[num].Prepare(ctx) })
	if err != nil {
		return err
	}
	if err := log.write(t.ID()); err != nil {
		return err
	}
	err = each(t.participants, func(num uint8) error { return t.branches[num].Resolve(ctx, true) })
	t.client.dispatcher.returnID(t.id)
	return err
}
