package txn

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/internal/subprocess"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	drillVariable = "TXN_DRILL_SERVICE"
	drillPool     = 16 // connections of a service to each database, and its callers
)

// drillConfig describes a strict service with default timeouts.
type drillConfig struct {
	Cluster       string
	Servers, URLs []string
}

// runDrillService is the main function of a child process. It inserts each transfer's ID in all
// databases, and prints the result. At the end of its input it only recovers, until it is killed.
func runDrillService(text string) {
	var c drillConfig
	must(json.Unmarshal([]byte(text), &c))
	ctx := context.Background()
	config := Config{Cluster: c.Cluster, Servers: c.Servers, Strict: true}
	for i, url := range c.URLs {
		if strings.HasPrefix(url, "postgres:") {
			pool, err := pgxpool.New(ctx, fmt.Sprint(url, "&pool_max_conns=", drillPool))
			must(err)
			config.Databases = append(config.Databases, PostgreSQL(i+1, pool))
			continue
		}
		db, err := sql.Open("mysql", url)
		must(err)
		db.SetMaxOpenConns(drillPool)
		db.SetMaxIdleConns(drillPool)
		config.Databases = append(config.Databases, MariaDB(i+1, db))
	}
	client, err := Open(ctx, config)
	for err != nil { // as a supervisor would restart it
		fmt.Println("refused", err)
		time.Sleep(time.Second)
		client, err = Open(ctx, config)
	}
	loaded, stop := context.WithCancel(ctx)
	var callers sync.WaitGroup
	for range drillPool {
		callers.Go(func() {
			for sleep(loaded, rand.N(200*time.Millisecond)) {
				id := rand.Int64()
				fmt.Println(drillTransfer(client, id), id)
			}
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // any error ends the input too
	stop()
	callers.Wait()
	fmt.Println("idle")
	time.Sleep(2 * drillTimeout)
}

func drillTransfer(client *Client, id int64) (result string) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	err := client.Do(ctx, client.config.Databases, func(tx *Tx) error {
		for _, db := range client.config.Databases {
			a := account{subject: &subject{Database: db}}
			if err := a.exec(ctx, tx, fmt.Sprintf("insert into shop.ledger values (%d)", id)); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case err == nil:
		return "committed"
	case errors.Is(err, ErrAborted):
		return "aborted"
	}
	return "other"
}

// drillService runs one process of the service at a time, and collects what they print.
type drillService struct {
	t      *testing.T
	config drillConfig
	log    logs
	input  io.Closer
	kill   func()

	mu    sync.Mutex
	lines map[string][]string // the rest of each line, by its first word
}

func startDrillService(t *testing.T, config drillConfig) *drillService {
	s := &drillService{t: t, config: config, kill: func() {}, lines: map[string][]string{}}
	t.Cleanup(func() {
		s.kill()
		if t.Failed() {
			t.Logf("errors of Open: %q\n%s", slices.Compact(s.printed("refused")), &s.log)
		}
	})
	s.restart()
	return s
}

// restart kills the service, and starts another.
func (s *drillService) restart() {
	s.kill()
	text, err := json.Marshal(s.config)
	require.NoError(s.t, err)
	cmd := subprocess.Command(os.Args[0], "-test.run=^TestIncidentDrill$")
	cmd.Env, cmd.Stderr = append(os.Environ(), drillVariable+"="+string(text)), &s.log
	s.input, err = cmd.StdinPipe()
	require.NoError(s.t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	var reader sync.WaitGroup
	reader.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			word, rest, _ := strings.Cut(lines.Text(), " ")
			s.mu.Lock()
			s.lines[word] = append(s.lines[word], rest)
			s.mu.Unlock()
		}
	})
	s.kill = func() {
		_ = cmd.Process.Kill() // it may have exited
		reader.Wait()
		_ = cmd.Wait() // it reports the signal
	}
}

func (s *drillService) printed(word string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lines[word]
}

// awaitFailure waits until another transfer or Open has failed.
func (s *drillService) awaitFailure() {
	failures := func() int {
		return len(s.printed("aborted")) + len(s.printed("other")) + len(s.printed("refused"))
	}
	before := failures()
	await(s.t, "a failure", func(t *assert.CollectT) { require.Greater(t, failures(), before) })
}

// awaitCommits waits for more commits than can have been in progress.
func (s *drillService) awaitCommits(after string) {
	s.t.Helper()
	begun, want := time.Now(), len(s.printed("committed"))+5*drillPool
	await(s.t, "commits after "+after, func(t *assert.CollectT) {
		require.GreaterOrEqual(t, len(s.printed("committed")), want)
	})
	s.t.Logf("commits run %.1f s after %s", time.Since(begun).Seconds(), after)
}

func (s *drillService) stopLoad() {
	require.NoError(s.t, s.input.Close())
	await(s.t, "the last transfer", func(t *assert.CollectT) {
		require.NotEmpty(t, s.printed("idle"))
	})
}
