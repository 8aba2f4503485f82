//go:build unix

package tcc

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"paxoscommit/txn"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// replicaEnv holds a replica, and makes the test binary run as that process.
const replicaEnv = "TCC_REPLICA"

// replica is a process of the caller if it has a BankURL, and otherwise one of the participant.
type replica struct {
	Database, BankURL, StoreID string
	Servers                    []string
	Workers, Seed              uint64

	listener *os.File // of the participant; it outlives the process, and so keeps its port
}

func runReplica(config string) {
	var r replica
	if err := json.Unmarshal([]byte(config), &r); err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(r.run(context.Background())) }()
	_, _ = io.Copy(io.Discard, os.Stdin) // until the test ends
}

func (r replica) run(ctx context.Context) error {
	silent := slog.New(slog.DiscardHandler)
	pool, err := pgxpool.New(ctx, r.Database)
	if err != nil {
		return err
	}
	if r.BankURL == "" {
		l, err := net.FileListener(os.NewFile(3, "listener"))
		if err != nil {
			return err
		}
		bank := newBank(pool)
		bank.Log = silent
		go bank.Maintain(ctx)
		return http.Serve(l, bank)
	}
	bank := &Client[entry]{URL: r.BankURL, StoreID: r.StoreID, HTTP: &http.Client{Timeout: patience}}
	c, err := openTeller(ctx, txn.Config{Servers: r.Servers, Log: silent}, pool, bank)
	if err != nil {
		return err
	}
	fmt.Println("opened")
	for worker := range r.Workers {
		go c.transferForever(ctx, rand.New(rand.NewPCG(r.Seed, worker)))
	}
	select {}
}

// transferForever prints the result and the ID of each transfer.
func (c teller) transferForever(ctx context.Context, random *rand.Rand) {
	for range time.Tick(50 * time.Millisecond) {
		e := entry{fmt.Sprint(random.Int64()), random.IntN(100), random.IntN(241) - 120}
		switch err := c.transfer(ctx, e, random.IntN(100), random.IntN(5) == 0); {
		case err == nil:
			fmt.Println("committed", e.Transfer)
		case errors.As(err, new(*txn.UnknownError)):
			fmt.Println("unknown", e.Transfer)
		case errors.Is(err, errNoFunds):
			fmt.Println("refused", e.Transfer)
		default:
			fmt.Println("failed", e.Transfer)
		}
	}
}

// events collects IDs by what has happened to them.
type events struct {
	mu  sync.Mutex
	ids map[string][]string
}

func (e *events) add(kind, id string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ids[kind] = append(e.ids[kind], id)
}

func (e *events) get(kind string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ids[kind]
}

func (r replica) start(t *testing.T, seen *events, seed uint64) (kill func()) {
	r.Seed = seed
	config, err := json.Marshal(r)
	require.NoError(t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), replicaEnv+"="+string(config))
	cmd.Stderr = t.Output()
	if r.listener != nil {
		cmd.ExtraFiles = []*os.File{r.listener}
	}
	_, err = cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			kind, id, _ := strings.Cut(lines.Text(), " ")
			seen.add(kind, id)
		}
	})
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		reading.Wait()
		assert.EqualError(t, cmd.Wait(), "signal: killed", "a replica must not exit by itself")
	})
	t.Cleanup(kill)
	return kill
}
