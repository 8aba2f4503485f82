package txn

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

const serviceVariable = "TXN_TEST_SERVICE"

// service is a child process that does one transfer, and may kill or stop itself at a stage.
type service struct {
	Cluster string
	Servers []string
	Kinds   []testdb.Kind
	URLs    []string
	Numbers []int
	Stage   string
	Pass    int // how often the stage has been reached
	Signal  syscall.Signal
}

// start runs the service in a process of this program.
func (s *service) start(t *testing.T, c *cluster, dbs ...*subject) *exec.Cmd {
	t.Helper()
	s.Cluster, s.Servers = c.name, c.addrs
	for _, db := range dbs {
		url := db.server.URL()
		if db.kind == testdb.MariaDB && s.Signal == syscall.SIGSTOP {
			url += "?idle_transaction_timeout=2" // its session holds the branch until then
		}
		s.Kinds, s.URLs = append(s.Kinds, db.kind), append(s.URLs, url)
		s.Numbers = append(s.Numbers, db.Number())
	}
	text, err := json.Marshal(s)
	require.NoError(t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), serviceVariable+"="+string(text))
	return cmd
}

// crashService lets a service kill itself at a stage of its transfer.
func (c *cluster) crashService(t *testing.T, stage string, pass int, dbs ...*subject) {
	t.Helper()
	dying := &service{Stage: stage, Pass: pass, Signal: syscall.SIGKILL}
	out, err := dying.start(t, c, dbs...).Output()
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit, "it has not died: %s", out)
	require.False(t, exit.Exited(), "it has failed before that stage: %s", exit.Stderr)
}

// runService is the child's main function. It prints the result of Commit.
func runService(text string) {
	var s service
	must(json.Unmarshal([]byte(text), &s))
	ctx := context.Background()
	config := Config{
		Cluster: s.Cluster, Servers: s.Servers, Log: slog.New(slog.DiscardHandler), allowUnsynced: true,
	}
	longTimeouts(&config)
	for i, url := range s.URLs {
		if s.Kinds[i] == testdb.MariaDB {
			db, err := sql.Open("mysql", url)
			must(err)
			config.Databases = append(config.Databases, MariaDB(s.Numbers[i], db))
			continue
		}
		pool, err := pgxpool.New(ctx, url)
		must(err)
		config.Databases = append(config.Databases, PostgreSQL(s.Numbers[i], pool))
	}
	var passed atomic.Int64
	config.stage = func(name string) {
		if name != s.Stage {
			return
		}
		// Branches reach a stage concurrently. A later one must not get past it while the goroutine
		// that kills the process waits for a processor.
		if n := int(passed.Add(1)); n == s.Pass || n > s.Pass && s.Signal == syscall.SIGKILL {
			must(syscall.Kill(os.Getpid(), s.Signal))
			time.Sleep(time.Second) // a signal may take a moment
		}
	}
	client, err := Open(ctx, config)
	must(err)
	tx, err := client.Begin(ctx, config.Databases...)
	must(err)
	for i, db := range config.Databases {
		must((&subject{}).run(tx.branchIn(db), fmt.Sprintf("update things set n = %d where id = 1",
			1-2*i)))
	}
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var unknown *UnknownError
	switch err := tx.Commit(ctx); {
	case err == nil:
		fmt.Print("committed")
	case errors.Is(err, ErrAborted):
		fmt.Print("aborted")
	case errors.As(err, &unknown):
		fmt.Print("unknown")
	default:
		must(err)
	}
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "service:", err)
		os.Exit(1)
	}
}
