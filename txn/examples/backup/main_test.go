package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/slowtest"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

const accounts = 4

// bank is a client of two databases whose balances add up to 0.
type bank struct {
	*txn.Client
	dbs []txn.Database
}

func openBank(ctx context.Context, t *testing.T, servers [2]*testdb.Server) *bank {
	t.Helper()
	b := &bank{}
	for i, s := range servers {
		pool, err := pgxpool.New(ctx, s.URL()+"&pool_max_conns=8")
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		b.dbs = append(b.dbs, txn.PostgreSQL(i+1, pool))
	}
	var err error
	b.Client, err = txn.Open(ctx, txn.Config{
		Cluster: "bank", Databases: b.dbs, Log: slog.New(slog.DiscardHandler),
		Grace: time.Minute, AnswerTime: time.Minute,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close(context.WithoutCancel(ctx))) })
	return b
}

func (b *bank) transfer(ctx context.Context, account int) error {
	return b.Do(ctx, b.dbs, func(tx *txn.Tx) error {
		for i, db := range b.dbs {
			_, err := db.(*txn.Postgres).In(tx).Exec(ctx,
				"update money set n = n + $1 where id = $2", 1-2*i, account)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *bank) balances(ctx context.Context, t *testing.T) (all [2][]int) {
	t.Helper()
	require.NoError(t, b.View(ctx, b.dbs, func(tx *txn.Tx) (err error) {
		for i, db := range b.dbs {
			query := "select array_agg(abs(n) order by id) from money"
			err = errors.Join(err, db.(*txn.Postgres).In(tx).QueryRow(ctx, query).Scan(&all[i]))
		}
		return err
	}))
	return all
}

func startServers(t *testing.T) (servers [2]*testdb.Server) {
	t.Helper()
	for i := range servers {
		s, err := testdb.Start(testdb.PostgreSQL, "", "max_prepared_transactions=20")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		servers[i] = s
	}
	return servers
}

func startBank(ctx context.Context, t *testing.T) (*bank, [2]*testdb.Server) {
	t.Helper()
	servers := startServers(t)
	for _, s := range servers {
		require.NoError(t, s.RunScript(fmt.Appendf(nil,
			"create table money (id int primary key, n int); "+
				"insert into money select generate_series(0, %d), 0", accounts-1)))
	}
	return openBank(ctx, t, servers), servers
}

// documentedArguments returns those of the manual's command, with this test's names and addresses.
func documentedArguments(t *testing.T, dir string, servers [2]*testdb.Server) []string {
	slowtest.ReadsTree()
	page, err := os.ReadFile("../../../docs/transactions/views.md")
	require.NoError(t, err)
	_, line, _ := strings.Cut(string(page), "go -C txn/examples run ./backup ")
	line, _, _ = strings.Cut(line, "\n")
	args := strings.Fields(line)
	ours := strings.NewReplacer("shop", "bank", "/backups/monday", dir,
		"postgres://app@host1/stock", servers[0].URL(), "postgres://app@host2/orders", servers[1].URL())
	for i, printed := range args {
		args[i] = ours.Replace(printed)
		require.NotEqual(t, printed, args[i], "the test must replace each name and address")
	}
	return args
}

// backUpUnderLoad returns the directories of several backups, and how many transfers had returned
// before each began.
func backUpUnderLoad(ctx context.Context, t *testing.T) (dirs []string, before []int) {
	b, servers := startBank(ctx, t)
	var stop atomic.Bool
	var transfers atomic.Int64
	var writers errgroup.Group
	for account := range accounts {
		require.NoError(t, b.transfer(ctx, account))
		transfers.Add(1)
		writers.Go(func() error {
			for ; !stop.Load(); transfers.Add(1) {
				if err := b.transfer(ctx, account); err != nil {
					return err
				}
			}
			return nil
		})
	}
	defer func() {
		stop.Store(true)
		require.NoError(t, writers.Wait())
	}()
	for i := range 3 {
		dirs = append(dirs, filepath.Join(t.TempDir(), "backup"))
		before = append(before, int(transfers.Load()))
		require.NoError(t, run(ctx, documentedArguments(t, dirs[i], servers)))
	}
	require.Greater(t, before[2], before[0], "transfers ran during the backups")
	return dirs, before
}

func TestBackupUnderLoadRestoresConsistently(t *testing.T) {
	if testing.Short() {
		t.Skip("starts four database servers")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	dirs, before := backUpUnderLoad(ctx, t)
	servers := startServers(t)
	for i, dir := range dirs {
		t.Run(fmt.Sprint("backup ", i), func(t *testing.T) {
			for n, s := range servers {
				script, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(n+1, ".sql")))
				require.NoError(t, err)
				const empty = "drop table if exists money; drop schema if exists paxoscommit cascade;\n"
				require.NoError(t, s.RunScript(append([]byte(empty), script...)))
			}
			b := openBank(ctx, t, servers)
			restored, sum := b.balances(ctx, t), 0
			require.Equal(t, restored[0], restored[1], "each transfer is in both databases")
			for _, n := range restored[0] {
				sum += n
			}
			require.GreaterOrEqual(t, sum, before[i], "earlier commits are included")
			require.NoError(t, b.transfer(ctx, 0))
			restored[0][0]++
			restored[1][0]++
			require.Equal(t, restored, b.balances(ctx, t))
		})
	}
}

func TestBackupBesideServices(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two database servers")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	b, servers := startBank(ctx, t)
	first := b.dbs[0].(*txn.Postgres)
	backUp := func(cluster, parent string) error {
		return run(ctx, []string{
			cluster, filepath.Join(parent, "backup"), "1=" + servers[0].URL(), "2=" + servers[1].URL(),
		})
	}

	t.Run("refuses an unknown cluster", func(t *testing.T) {
		require.ErrorContains(t, backUp("bnak", t.TempDir()), `want one of ["bank"]`)
	})

	t.Run("lets a slow transaction commit", func(t *testing.T) {
		require.NoError(t, b.Do(ctx, b.dbs, func(tx *txn.Tx) error {
			_, err := first.In(tx).Exec(ctx, "update money set n = 0")
			return errors.Join(err, tx.Finally(b.dbs[1], func(context.Context) error {
				time.Sleep(4 * time.Second) // database 1 stays prepared beyond the default Grace
				return backUp("bank", t.TempDir())
			}))
		}))
	})

	t.Run("does not delay one dump for another", func(t *testing.T) {
		tx, err := b.Begin(ctx, first)
		require.NoError(t, err)
		defer tx.Rollback()
		_, err = first.In(tx).Exec(ctx, "lock table money")
		require.NoError(t, err)
		parent, done := t.TempDir(), make(chan error, 1)
		go func() { done <- backUp("bank", parent) }()
		assert.Eventually(t, func() bool {
			files, _ := filepath.Glob(filepath.Join(parent, "*", "2.sql"))
			return len(files) > 0
		}, time.Minute, 10*time.Millisecond)
		tx.Rollback()
		require.NoError(t, <-done)
	})
}

func TestFailedBackupLeavesNoDirectory(t *testing.T) {
	parent := t.TempDir()
	err := run(t.Context(), []string{"bank", filepath.Join(parent, "backup"), "stock"})
	require.ErrorContains(t, err, "want NUMBER=URL")
	left, err := os.ReadDir(parent)
	require.NoError(t, err)
	require.Empty(t, left)
	require.ErrorContains(t, run(t.Context(), []string{"bank", parent, "stock"}), "exists")
}

// A listener that never accepts is like a frozen server: the kernel completes the TCP handshake.
func TestBackupFailsIfServerIsFrozen(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer frozen.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	database := fmt.Sprintf("1=postgres://app@%s/shop", frozen.Addr())
	err = run(ctx, []string{"shop", filepath.Join(t.TempDir(), "backup"), database})
	require.ErrorContains(t, err, "database 1")
	require.NoError(t, ctx.Err(), "only the test's deadline has ended the attempt")
}

func TestConnectTimeoutOfURLOverridesDefault(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer frozen.Close()
	url := fmt.Sprintf("postgres://app@%s/shop?connect_timeout=30", frozen.Addr())
	pool, err := connect(t.Context(), url)
	require.NoError(t, err)
	defer pool.Close()
	require.Equal(t, 30*time.Second, pool.Config().ConnConfig.ConnectTimeout)
}
