//go:build unix

package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/node/server"
	"paxoscommit/txn"

	"github.com/jackc/pgx/v5/pgxpool"
)

// event is a line of the history. Each pair of accounts is one register, whose value is a version
// that both databases store and each transfer increments.
type event struct {
	Process int    `json:"process"`
	Type    string `json:"type"`
	F       string `json:"f"`
	Key     string `json:"key"`
	Value   any    `json:"value"`
	Time    int64  `json:"time"`
	Took    int64  `json:"took,omitempty"`
}

// runRole runs a server or a service until its standard input closes.
func runRole(role, text string) {
	var s setup
	must(json.Unmarshal([]byte(text), &s))
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // until the parent closes stdin or exits
		cancel()
	}()
	if role == "run-server" {
		runtime.GOMAXPROCS(1)
		must(server.Run(ctx, server.Config{
			Cluster: s.Cluster, ID: s.ID, Servers: s.Servers, Data: s.Data, Log: log,
		}))
		return
	}
	b := &bankService{log: log}
	b.ids.Store(int64(s.First))
	databases, err := b.connect(&s)
	must(err)
	for b.client == nil {
		b.client, err = txn.Open(ctx, txn.Config{
			Cluster: s.Cluster, Servers: s.Servers, Databases: databases, Log: log, Grace: s.Grace,
		})
		if ctx.Err() != nil {
			return
		}
		if err != nil { // a database or servers are down
			log.Warn("txn.Open failed; retrying", "err", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
	var group sync.WaitGroup
	for range s.Clients {
		group.Go(func() { b.work(ctx) })
	}
	if s.Clients > 0 && len(s.Servers) == 0 {
		group.Go(func() { b.audit(ctx) })
	}
	if s.Clients == 0 {
		<-ctx.Done() // it only runs recovery
	}
	group.Wait()
	ending, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	must(b.client.Close(ending))
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bank:", err)
		os.Exit(3)
	}
}

type bankService struct {
	client *txn.Client
	log    *slog.Logger
	sides  [2]side
	ids    atomic.Int64 // the last process ID used in the history
	out    sync.Mutex
}

// side hides the driver of one database.
type side struct {
	txn.Database
	// exec runs a statement in a transaction, and queryInt reads one number.
	exec     func(ctx context.Context, t *txn.Tx, query string) error
	queryInt func(ctx context.Context, t *txn.Tx, query string) (int, error)
	// share is the clause that makes a select take a shared lock.
	share string
}

func (b *bankService) connect(s *setup) (all []txn.Database, err error) {
	for i, url := range s.URLs {
		if s.Kinds[i] == testdb.MariaDB {
			db, err := sql.Open("mysql", url)
			if err != nil {
				return nil, err
			}
			m := txn.MariaDB(i+1, db)
			b.sides[i] = side{m, func(ctx context.Context, t *txn.Tx, query string) error {
				_, err := m.In(t).ExecContext(ctx, query)
				return err
			}, func(ctx context.Context, t *txn.Tx, query string) (n int, err error) {
				return n, m.In(t).QueryRowContext(ctx, query).Scan(&n)
			}, " lock in share mode"}
		} else {
			config, err := pgxpool.ParseConfig(url)
			if err != nil {
				return nil, err
			}
			config.MaxConns = int32(s.Clients + 2) // the default is 4 on a small machine
			pool, err := pgxpool.NewWithConfig(context.Background(), config)
			if err != nil {
				return nil, err
			}
			p := txn.PostgreSQL(i+1, pool)
			b.sides[i] = side{p, func(ctx context.Context, t *txn.Tx, query string) error {
				_, err := p.In(t).Exec(ctx, query)
				return err
			}, func(ctx context.Context, t *txn.Tx, query string) (n int, err error) {
				return n, p.In(t).QueryRow(ctx, query).Scan(&n)
			}, " for share"}
		}
		all = append(all, b.sides[i].Database)
	}
	return all, nil
}

// work runs one client. After an indeterminate operation it takes a new process ID, as in Jepsen.
func (b *bankService) work(ctx context.Context) {
	id := int(b.ids.Add(1))
	for ctx.Err() == nil {
		do := b.transfer
		if rand.IntN(4) == 0 {
			do = b.read
		}
		known, err := do(id, 1+rand.IntN(pairs))
		if !known {
			id = int(b.ids.Add(1))
		}
		if err != nil {
			b.log.Info("operation failed", "err", err)
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// transfer moves money within a pair. It returns false if it does not know the outcome.
func (b *bankService) transfer(id, pair int) (known bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	tx, err := b.client.Begin(ctx, b.sides[0].Database, b.sides[1].Database)
	if err != nil {
		return true, err
	}
	defer tx.Rollback()
	amount := 1 + rand.IntN(20)
	version := 0
	for i, s := range b.sides { // a fixed order avoids deadlocks across databases
		if err := s.exec(ctx, tx, fmt.Sprintf("update accounts set balance = balance + (%d), "+
			"version = version + 1 where id = %d", amount*(1-2*i), pair)); err != nil {
			return true, err
		}
		n, err := s.queryInt(ctx, tx, fmt.Sprintf("select version from accounts where id = %d", pair))
		if err != nil {
			return true, err
		}
		if i == 1 && n != version {
			b.emit(event{id, "invoke", "read", fmt.Sprint(pair), nil, now(), 0})
			b.emit(event{id, "ok", "read", fmt.Sprint(pair), fmt.Sprintf("%d and %d", version, n), now(), 0})
		}
		version = n
	}
	e := event{id, "invoke", "cas", fmt.Sprint(pair), []int{version - 1, version}, now(), 0}
	b.emit(e)
	err = tx.Commit(ctx)
	began := e.Time
	e.Time = now()
	e.Took = e.Time - began
	switch {
	case err == nil:
		e.Type = "ok"
	case errors.Is(err, txn.ErrAborted):
		e.Type = "fail"
	default:
		e.Type = "info"
	}
	b.emit(e)
	return e.Type != "info", err
}

// read reads the version in both databases. If they differ, it records a value that was never
// written, so that the checkers reject the history.
func (b *bankService) read(id, pair int) (known bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	began := now()
	tx, err := b.client.Begin(ctx, b.sides[0].Database, b.sides[1].Database)
	if err != nil {
		return true, err
	}
	defer tx.Rollback()
	var saw [2]int
	for i, s := range b.sides {
		query := fmt.Sprintf("select version from accounts where id = %d%s", pair, s.share)
		if saw[i], err = s.queryInt(ctx, tx, query); err != nil {
			return true, err
		}
	}
	var value any = saw[0]
	if saw[0] != saw[1] {
		value = fmt.Sprintf("%d and %d", saw[0], saw[1])
	}
	b.emit(event{id, "invoke", "read", fmt.Sprint(pair), nil, began, 0})
	b.emit(event{id, "ok", "read", fmt.Sprint(pair), value, now(), 0})
	return true, nil
}

func now() int64 { return time.Now().UnixNano() }

// emit prints an event with one unbuffered write, so that a kill cannot lose it.
func (b *bankService) emit(e event) {
	text, err := json.Marshal(e)
	must(err)
	b.out.Lock()
	defer b.out.Unlock()
	_, err = os.Stdout.Write(append(text, '\n'))
	must(err)
}
