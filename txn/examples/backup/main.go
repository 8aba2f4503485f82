// Command backup dumps several PostgreSQL databases at one consistent cut, while services keep
// committing. It runs pg_dump on the snapshots of a txn.Client.View:
//
//	backup CLUSTER DIRECTORY 1=postgres://app@host1/stock 2=postgres://app@host2/orders
//
// It creates DIRECTORY with 1.sql and 2.sql, and only if the whole backup has succeeded. Name every
// last resource of these databases. The URLs must not lead through a transaction pooler. Keep
// passwords in ~/.pgpass, because other users can see the arguments of pg_dump.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxoscommit/txn"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

// grace must be at least the Config.Grace of the services. Every client runs recovery, so this one
// would otherwise abort their slow transactions.
const grace = time.Minute

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

type source struct {
	db        *txn.Postgres
	url, file string
}

// connect gives the pool a connect timeout, unless the URL has one. Without it, each attempt to
// reach a frozen server takes two minutes.
func connect(ctx context.Context, url string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.ConnectTimeout = cmp.Or(config.ConnConfig.ConnectTimeout, 5*time.Second)
	return pgxpool.NewWithConfig(ctx, config)
}

func run(ctx context.Context, args []string) error {
	if len(args) < 3 {
		return errors.New("usage: backup CLUSTER DIRECTORY NUMBER=URL [NUMBER=URL ...]")
	}
	config, dir := txn.Config{Cluster: args[0], Grace: grace}, filepath.Clean(args[1])
	if _, err := os.Stat(dir); err == nil {
		return fmt.Errorf("%s exists: name a new directory", dir)
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	var sources []source
	for i, arg := range args[2:] {
		text, url, _ := strings.Cut(arg, "=")
		number, err := strconv.Atoi(text)
		if err != nil || url == "" {
			return fmt.Errorf("argument %d: want NUMBER=URL", i+3)
		}
		pool, err := connect(ctx, url)
		if err != nil {
			return err
		}
		defer pool.Close()
		if err = checkCluster(ctx, pool, config.Cluster); err != nil {
			return fmt.Errorf("database %d: %w", number, err)
		}
		db := txn.PostgreSQL(number, pool)
		config.Databases = append(config.Databases, db)
		sources = append(sources, source{db, url, filepath.Join(partial, text+".sql")})
	}
	client, err := txn.Open(ctx, config)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_ = client.Close(ctx) // it has only read
	}()
	if err = dump(ctx, client, config.Databases, sources); err != nil {
		return err
	}
	return os.Rename(partial, dir)
}

// checkCluster refuses a misspelled name. Open would register it as a new cluster, and the cut of
// that cluster could split the transactions of the real one.
func checkCluster(ctx context.Context, pool *pgxpool.Pool, cluster string) error {
	var known []string
	err := pool.QueryRow(ctx,
		"select array_agg(distinct cluster) from paxoscommit.clusters where number > 0").
		Scan(&known)
	if err == nil && !slices.Contains(known, cluster) {
		err = fmt.Errorf("cluster %q does not use it: want one of %q", cluster, known)
	}
	return err
}

// dump runs pg_dump inside the View, because an exported snapshot ends with its transaction. The
// dumps start together: until one has locked its tables, a TRUNCATE would empty them in it too.
func dump(ctx context.Context, client *txn.Client, all []txn.Database, sources []source) error {
	return client.View(ctx, all, func(tx *txn.Tx) error {
		dumps, ctx := errgroup.WithContext(ctx)
		for _, s := range sources {
			branch := s.db.In(tx)
			dumps.Go(func() error {
				var snapshot string
				err := branch.QueryRow(ctx, "select pg_export_snapshot()").Scan(&snapshot)
				if err != nil {
					return err
				}
				out, err := exec.CommandContext(ctx, "pg_dump",
					"--snapshot", snapshot, "--file", s.file, "--dbname", s.url).CombinedOutput()
				if err != nil {
					return fmt.Errorf("pg_dump: %w: %s", err, out)
				}
				return nil
			})
		}
		return dumps.Wait()
	})
}
