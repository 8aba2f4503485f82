package txn

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"paxoscommit/internal/slowtest"
	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var agedRanges = flag.Int("ranges", 0, "ID ranges in TestAgedCluster; 0 skips it")

// agedTimeout allows for a start or a compaction on a busy machine.
const agedTimeout = 10 * waitTimeout

// awaitLine waits until a process has printed a line with this text, and logs that line.
func awaitLine(t *testing.T, p *childProcess, text string) {
	line := regexp.MustCompile(".*" + regexp.QuoteMeta(text) + ".*")
	require.EventuallyWithT(t, func(t *assert.CollectT) { require.Regexp(t, line, p.output(t)) },
		agedTimeout, 100*time.Millisecond)
	t.Log(line.FindString(p.output(t)))
}

// age adds a history to a stopped server, and returns some of its transactions.
func (c *processCluster) age(i int, flags string) (ids []string) {
	slowtest.ReadsTree()
	cmd := exec.Command("go", "run", "paxoscommit/node/internal/age", "-cluster", c.name,
		"-servers", fmt.Sprint(len(c.addrs)), "-id", fmt.Sprint(i+1), "-data", c.dirs[i])
	cmd.Args = append(cmd.Args, strings.Fields(flags)...)
	cmd.Env = append(os.Environ(), "GOMEMLIMIT=off")
	cmd.Stderr = c.t.Output()
	out, err := cmd.Output()
	require.NoError(c.t, err)
	return strings.Fields(string(out))
}

// useManifest gives child processes the memory settings of the Kubernetes manifest, multiplied by
// scale. It returns their limit in MiB.
func useManifest(t testing.TB, scale float64) float64 {
	slowtest.ReadsTree()
	manifest, err := os.ReadFile("../deploy/kubernetes.yaml")
	require.NoError(t, err)
	goal := scale * sumOf(t, `GOMEMLIMIT, value: (\d+)MiB`, string(manifest))
	t.Setenv("GOMEMLIMIT", fmt.Sprintf("%.0fMiB", goal))
	t.Setenv("GOGC", "100")
	return scale * sumOf(t, `limits: {memory: (\d+)Mi`, string(manifest))
}

// Servers with many past clients and with gaps serve 100 clients. Each compacts under load. A
// rolling restart, another compaction, a replacement and an operator's queries follow.
func TestAgedCluster(t *testing.T) {
	if *agedRanges == 0 {
		t.Skip("takes minutes: run it with -ranges 1000000")
	}
	const clients, gaps, headroom = 100, 1000, 300_000
	program, c := buildOps(t), newProcessCluster(t)
	c.logger = slog.New(slog.DiscardHandler)
	limit := useManifest(t, 1)
	stop := func(i int) {
		peak := c.processes[i].peakMiB(t)
		t.Logf("server %d peaked at %.0f MiB", i+1, peak)
		assert.Less(t, peak, limit)
		c.processes[i].stop(syscall.SIGTERM)
	}
	c.serveAll(program, program, program)
	for _, p := range c.processes {
		p.stop(syscall.SIGTERM)
	}
	var history []string
	fill := fmt.Sprint(" -clients ", clients, " -headroom ", headroom)
	for i := range c.processes {
		history = c.age(i, fmt.Sprint("-jobs ", *agedRanges, " -gaps ", gaps, fill))
		c.serve(i, program)
	}
	for _, p := range c.processes {
		awaitLine(t, p, "msg=ready")
	}

	f := startFleet(t, c, clients)
	for _, p := range c.processes {
		awaitLine(t, p, "compacted the log")
	}
	for i := range c.processes {
		stop(i)
		f.awaitCommits(clients) // which leaves new gaps
		if i == 0 {             // its next compaction is the largest
			c.age(i, fmt.Sprint("-first ", *agedRanges+gaps+clients, fill))
		}
		c.serve(i, program)
		awaitLine(t, c.processes[i], "msg=ready")
		c.awaitReady()
	}
	awaitLine(t, c.processes[0], "compacted the log")
	f.awaitCommits(10 * clients) // some that all servers retain
	beforeReplacement := f.latestCommit()
	stop(2)
	c.dirs[2] = t.TempDir()
	c.serve(2, program, "--replace")
	awaitLine(t, c.processes[2], "msg=ready")
	f.awaitCommits(10 * clients)
	f.stopAndCheck()

	reader := c.open(nil, NewResource(1, f.stores[0]), NewResource(2, f.stores[1]))
	require.NoError(t, reader.Outcome(limited(t), beforeReplacement))
	require.NoError(t, reader.Outcome(limited(t), f.latestCommit()))
	require.NotEmpty(t, history)
	for _, id := range history { // a server that had lost its marks would abort them
		require.ErrorIs(t, reader.Outcome(limited(t), id), ErrForgotten)
	}
	require.NoError(t, reader.Close(limited(t)))
	c.investigate(program, f, history)
	for i := range c.processes {
		stop(i)
	}
}

// investigate does what an operator does after a restore has brought old branches back: it lists
// them, and runs 24 outcome commands at once. Each query waits for a ballot.
func (c *processCluster) investigate(program string, f *fleet, forgotten []string) {
	t := c.t
	forgotten = forgotten[:min(len(forgotten), 12)]
	for _, id := range forgotten {
		branch, err := f.stores[0].Begin(t.Context(), "px1_"+c.name+"_"+id+"_1")
		require.NoError(t, err)
		require.NoError(t, cmp.Or(branch.Put(id, "x"), branch.Prepare(t.Context())))
	}
	list, err := Doubts(limited(t), Config{
		Cluster: c.name, Servers: c.addrs, AnswerTime: waitTimeout,
		Databases: []Database{NewResource(1, f.stores[0]), NewResource(2, f.stores[1])},
	})
	require.NoError(t, err)
	require.Len(t, list, len(forgotten))
	for _, d := range list {
		require.Equal(t, "forgotten", d.Outcome)
	}
	var commands sync.WaitGroup
	for i := range 24 {
		commands.Go(func() {
			out, _ := exec.Command(program, "outcome", "--cluster", c.name, "--servers",
				strings.Join(c.addrs, ","), forgotten[i%len(forgotten)]).CombinedOutput() // it exits with 3
			assert.Contains(t, string(out), "forgotten")
		})
	}
	commands.Wait()
}

// fleet is clients that keep writing the IDs of their transactions to two stores.
type fleet struct {
	t       *testing.T
	stores  [2]*memstore.Store
	clients []*Client
	stop    func()

	mu                 sync.Mutex
	committed, aborted []string
}

func startFleet(t *testing.T, c *processCluster, size int) *fleet {
	f := &fleet{t: t, stores: [2]*memstore.Store{memstore.New(), memstore.New()}}
	running, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	f.stop = func() {
		cancel()
		callers.Wait()
	}
	allOpen, start := context.WithCancel(running)
	defer start()
	for range size {
		a, b := NewResource(1, f.stores[0]), NewResource(2, f.stores[1])
		client := c.open(func(c *Config) { c.Grace = 0 }, a, b)
		f.clients = append(f.clients, client)
		callers.Go(func() {
			<-allOpen.Done()
			for sleep(running, 200*time.Millisecond) {
				tx, err := client.Begin(t.Context(), a, b)
				if assert.NoError(t, err) {
					id := tx.ID()
					ctx, cancel := context.WithTimeout(t.Context(), agedTimeout)
					f.record(id, cmp.Or(a.In(tx).Put(id, "x"), b.In(tx).Put(id, "x"), tx.Commit(ctx)))
					cancel()
				}
			}
		})
	}
	t.Cleanup(f.stop)
	return f
}

func (f *fleet) record(id string, result error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case result == nil:
		f.committed = append(f.committed, id)
	case errors.Is(result, ErrAborted):
		f.aborted = append(f.aborted, id)
	default:
		f.t.Errorf("%s has no outcome: %v", id, result)
	}
}

func (f *fleet) commits() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.committed)
}

func (f *fleet) latestCommit() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.committed[len(f.committed)-1]
}

func (f *fleet) awaitCommits(n int) {
	goal := f.commits() + n
	require.Eventually(f.t, func() bool { return f.commits() >= goal },
		agedTimeout, 20*time.Millisecond)
}

// stopAndCheck requires that both stores agree with every result.
func (f *fleet) stopAndCheck() {
	t := f.t
	f.stop()
	for _, client := range f.clients {
		require.NoError(t, client.Close(limited(t)))
	}
	for _, store := range f.stores {
		prepared, err := store.Recover(t.Context())
		require.NoError(t, err)
		require.Empty(t, prepared)
		for want, ids := range map[string][]string{"x": f.committed, "": f.aborted} {
			for _, id := range ids {
				value, err := store.Read(t.Context(), id)
				require.NoError(t, err)
				require.Equal(t, want, value, id)
			}
		}
	}
	t.Log(len(f.committed), "commits and", len(f.aborted), "aborts")
}
