//go:build unix

package boltstore_test

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"paxoscommit/node/server"
	"paxoscommit/txn"
	"paxoscommit/txn/examples/boltstore"
	"paxoscommit/txn/txntest"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
)

// testStore adds what the conformance suite needs.
type testStore struct {
	*boltstore.Store
	path string
}

func (s *testStore) Write(_ context.Context, b *boltstore.Branch, key, value string) error {
	return b.Put(key, value)
}

func (s *testStore) Read(_ context.Context, key string) (string, error) { return s.Get(key) }

func (s *testStore) Restart(context.Context) (err error) {
	if err = s.Close(); err == nil {
		s.Store, err = boltstore.Open(s.path)
	}
	return err
}

func newStore(t *testing.T) *testStore {
	path := filepath.Join(t.TempDir(), "store.db")
	store, err := boltstore.Open(path)
	require.NoError(t, err)
	s := &testStore{store, path}
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func TestConformance(t *testing.T) {
	txntest.CheckResourceManager(t, func(t *testing.T) txntest.Store[*boltstore.Branch] {
		return newStore(t)
	})
}

func TestConflictingBranchVotesToAbort(t *testing.T) {
	s, ctx := newStore(t), t.Context()
	increment := func(xid string) *boltstore.Branch {
		b, err := s.Begin(ctx, xid)
		require.NoError(t, err)
		old, err := b.Get("n")
		require.NoError(t, err)
		require.NoError(t, b.Put("n", old+"+"))
		return b
	}
	first, stale := increment("first"), increment("stale")
	require.NoError(t, first.Prepare(ctx))
	require.ErrorIs(t, increment("locked out").Prepare(ctx), txn.ErrRolledBack)
	require.NoError(t, s.CommitPrepared(ctx, "first"))
	require.ErrorIs(t, stale.CommitOnePhase(ctx), boltstore.ErrConflict)
}

// service counts in a bbolt file and in PostgreSQL. The two counters must always end up equal.
type service struct {
	Path, URL string
	Servers   []string
	// The process sends itself SIGKILL at the start or the end of this phase in the bbolt file. If
	// KillAt is empty, it runs transactions until it is killed from outside.
	KillAt    txn.Phase
	KillAtEnd bool

	store  *boltstore.Store
	db     *sql.DB
	kv     *txn.Resource[*boltstore.Branch]
	pg     *txn.PostgresDB
	client *txn.Client
}

const serviceVariable = "BOLTSTORE_TEST_SERVICE"

func TestMain(m *testing.M) {
	config := os.Getenv(serviceVariable)
	if config == "" {
		os.Exit(m.Run())
	}
	var s service
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// A long Grace keeps the process from aborting its own transactions on a busy machine.
	err := errors.Join(json.Unmarshal([]byte(config), &s), s.open(ctx, time.Minute, s.killHook))
	for err == nil {
		if err = s.increment(ctx); err == nil {
			fmt.Println("committed")
		}
	}
	log.Fatal(err)
}

func (s *service) killHook(ctx context.Context, e txn.Event) (context.Context, func(txn.Event)) {
	if e.Phase != s.KillAt || e.Database != 1 {
		return ctx, nil
	}
	kill := func(txn.Event) {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	if !s.KillAtEnd {
		kill(e)
	}
	return ctx, kill
}

func (s *service) open(ctx context.Context, grace time.Duration, hooks ...txn.Hook) (err error) {
	if s.store, err = boltstore.Open(s.Path); err != nil {
		return err
	}
	if s.db, err = sql.Open("pgx", s.URL); err != nil {
		return err
	}
	s.kv, s.pg = txn.NewResource(1, s.store), txn.PostgreSQLDB(2, s.db)
	s.client, err = txn.Open(ctx, txn.Config{
		Cluster: "example", Servers: s.Servers, Databases: []txn.Database{s.kv, s.pg},
		Grace: grace, AnswerTime: time.Minute, Hooks: hooks, Log: slog.New(slog.DiscardHandler),
	})
	return err
}

func (s *service) increment(ctx context.Context) error {
	return s.client.Do(ctx, []txn.Database{s.kv, s.pg}, func(tx *txn.Tx) error {
		old, err := s.kv.In(tx).Get("n")
		if err != nil {
			return err
		}
		n, _ := strconv.Atoi(old) // "" is 0
		if err = s.kv.In(tx).Put("n", strconv.Itoa(n+1)); err != nil {
			return err
		}
		_, err = s.pg.In(tx).ExecContext(ctx, "update counter set n = n + 1")
		return err
	})
}

// runUntilKilled runs the service in a process, and returns how many commits it has acknowledged.
func (s service) runUntilKilled(t *testing.T) (acknowledged int) {
	config, err := json.Marshal(s)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), serviceVariable+"="+string(config)), t.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if acknowledged++; acknowledged == 20 {
			time.Sleep(10 * time.Millisecond) // into some later transaction
			require.NoError(t, cmd.Process.Kill())
		}
	}
	require.EqualError(t, cmd.Wait(), "signal: killed")
	return acknowledged
}

// restart waits for recovery, checks that the counters agree, and returns their value.
func (s service) restart(t *testing.T) int {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, s.open(ctx, 200*time.Millisecond))
	defer func() {
		require.NoError(t, errors.Join(s.client.Close(ctx), s.store.Close(), s.db.Close()))
	}()
	require.Eventually(t, func() bool {
		// The lock also waits for a statement of the killed process that is still running.
		_, err := s.db.ExecContext(ctx, "select from counter for update")
		xids, err2 := s.store.Recover(ctx)
		return err == nil && err2 == nil && len(xids) == 0
	}, time.Minute, 20*time.Millisecond, "a branch stays prepared")
	var n int
	require.NoError(t, s.db.QueryRowContext(ctx, "select n from counter").Scan(&n))
	value, err := s.store.Get("n")
	require.NoError(t, err)
	inBolt, _ := strconv.Atoi(value)
	require.Equal(t, n, inBolt, "atomicity violation")
	return n
}

func TestAtomicWithPostgreSQLAcrossKill(t *testing.T) {
	for mode, servers := range map[string]int{"last resource": 0, "Paxos Commit": 3} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := service{
				Path: filepath.Join(t.TempDir(), "store.db"), URL: txntest.PostgreSQL(t),
				Servers: startServers(t, servers),
			}
			db, err := sql.Open("pgx", s.URL)
			require.NoError(t, err)
			defer db.Close()
			_, err = db.Exec("create table counter as select 0 as n")
			require.NoError(t, err)

			n := 0
			for _, c := range []struct {
				phase   txn.Phase
				atEnd   bool
				commits int
			}{
				{txn.PhasePrepare, false, 0},
				{txn.PhasePrepare, true, 0}, // prepared in bbolt, and no decision
				{txn.PhaseCommitPrepared, false, 1},
				{txn.PhaseCommitPrepared, true, 1},
			} {
				s.KillAt, s.KillAtEnd = c.phase, c.atEnd
				require.Zero(t, s.runUntilKilled(t))
				before := n
				n = s.restart(t)
				if servers > 0 && c.phase == txn.PhasePrepare && c.atEnd {
					// If both branches are prepared, recovery may still collect their votes.
					require.Contains(t, []int{0, 1}, n-before)
				} else {
					require.Equal(t, c.commits, n-before, "%+v", c)
				}
			}
			s.KillAt = ""
			n += s.runUntilKilled(t)
			require.Contains(t, []int{n, n + 1}, s.restart(t), "an acknowledged commit is lost")
		})
	}
}

func startServers(t *testing.T, n int) (addresses []string) {
	var listeners []net.Listener
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		listeners, addresses = append(listeners, l), append(addresses, l.Addr().String())
	}
	var running sync.WaitGroup
	for i, l := range listeners {
		config := server.Config{
			Cluster: "example", ID: i + 1, Servers: addresses, Data: t.TempDir(), Listener: l,
			Log: slog.New(slog.DiscardHandler),
		}
		running.Go(func() {
			if err := server.Run(t.Context(), config); err != nil {
				t.Error(err)
			}
		})
	}
	t.Cleanup(running.Wait)
	return addresses
}
