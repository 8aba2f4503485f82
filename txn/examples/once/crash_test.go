//go:build unix

package once_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"
	"paxoscommit/txn/examples/once"

	"github.com/stretchr/testify/require"
)

// replicaEnv holds a doomedReplica as JSON, and makes the test binary play it.
const replicaEnv = "ONCE_TEST_REPLICA"

// doomedReplica is a process that commits the request "warm", and is killed during the request "k".
type doomedReplica struct {
	Cluster cluster
	Phase   txn.Phase // it is killed when this phase starts
	AtEnd   bool      // or when it ends
}

// run starts the process, calls between after its first request, and waits until it is killed.
func (d doomedReplica) run(t *testing.T, between func()) {
	config, err := json.Marshal(d)
	require.NoError(t, err)
	ctx := limited(t)
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestRetryAfterReplicaIsKilled$")
	cmd.Env = append(os.Environ(), replicaEnv+"="+string(config))
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	output := bufio.NewReader(stdout)
	if line, _ := output.ReadString('\n'); line == "ready\n" {
		between()
	}
	require.NoError(t, stdin.Close())
	failure, _ := io.ReadAll(output)
	require.EqualError(t, cmd.Wait(), "signal: killed", "%s", failure)
	require.NoError(t, ctx.Err(), "the replica has hung")
}

// playDoomedReplica is the main function of that process.
func playDoomedReplica(t *testing.T, config string) {
	var d doomedReplica
	require.NoError(t, json.Unmarshal([]byte(config), &d))
	var isArmed atomic.Bool
	killAt := func(e txn.Event, atEnd bool) {
		if e.Phase == d.Phase && atEnd == d.AtEnd {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // until the signal arrives
		}
	}
	r := d.Cluster.open(t, withHook(
		func(ctx context.Context, start txn.Event) (context.Context, func(txn.Event)) {
			if !isArmed.Load() {
				return ctx, nil
			}
			killAt(start, false)
			return ctx, func(end txn.Event) { killAt(end, true) }
		}))
	r.mustSend(r.request("warm"), "warm")
	fmt.Println("ready")
	_, _ = io.ReadAll(os.Stdin) // until the test closes it
	isArmed.Store(true)
	r.mustSend(r.request("k"), "first")
	<-limited(t).Done() // a phase can outlast its call
}

func withHook(hook txn.Hook) func(*txn.Config) {
	return func(c *txn.Config) { c.Hooks = []txn.Hook{hook} }
}

func withRecovery(c *txn.Config) { c.Grace = 0 }

func TestRetryAfterReplicaIsKilled(t *testing.T) {
	if config := os.Getenv(replicaEnv); config != "" {
		playDoomedReplica(t, config)
		return
	}
	for name, step := range map[string]struct {
		phase   txn.Phase
		atEnd   bool
		allowed []string
	}{
		"before the commit":       {txn.PhaseCommit, false, []string{"retry"}},
		"after a prepare":         {txn.PhasePrepare, true, []string{"first", "retry"}},
		"after the decision":      {txn.PhaseCommitPrepared, false, []string{"first"}},
		"after a branch's commit": {txn.PhaseCommitPrepared, true, []string{"first"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, []string{maria, pgxSQL, pgxPool}, func(t *testing.T, c cluster) {
				doomedReplica{Cluster: c, Phase: step.phase, AtEnd: step.atEnd}.run(t, func() {})
				peer := c.open(t, withRecovery)
				response, err := peer.sendUntilAnswered(peer.request("k"), "retry")
				require.NoError(t, err)
				require.Contains(t, step.allowed, response)
				peer.requireLedgers("warm", response)
			})
		})
	}
}

// loseDecision adds a last database to a cluster, kills a replica at a step of its commit, and
// fails that database over to a standby that lacks the transaction. It returns another replica.
func loseDecision(t *testing.T, c cluster, phase txn.Phase, atEnd bool) *replica {
	primary := startServer(testdb.PostgreSQL)
	t.Cleanup(func() { require.NoError(t, primary.Stop()) })
	c.Databases = append(c.Databases, createDatabase(t, primary, pgxPool))
	var standby *testdb.Server
	doomedReplica{Cluster: c, Phase: phase, AtEnd: atEnd}.run(t, func() {
		var err error
		standby, err = primary.Standby()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, standby.Stop()) })
	})
	last := &c.Databases[len(c.Databases)-1]
	last.URL = strings.Replace(last.URL, primary.Address(), standby.Address(), 1)
	execute(t, last.open(t), "select pg_promote()")
	return c.open(t, withRecovery)
}

func requireSplit(t *testing.T, peer *replica) {
	_, err := peer.sendUntilAnswered(peer.request("k"), "retry")
	require.ErrorIs(t, err, once.ErrSplit)
	require.ElementsMatch(t, []string{"warm", "first"}, peer.ledger(0))
	require.Equal(t, []string{"warm"}, peer.ledger(1))
}

func TestDecisionLostAfterCommitIsSplit(t *testing.T) {
	inBothModes(t, []string{maria}, func(t *testing.T, c cluster) {
		requireSplit(t, loseDecision(t, c, txn.PhaseCommit, true))
	})
}

func TestDecisionLostBesidePreparedBranchRepeatsNoWork(t *testing.T) {
	inBothModes(t, []string{maria}, func(t *testing.T, c cluster) {
		peer := loseDecision(t, c, txn.PhaseCommitPrepared, false)
		if c.Servers != nil { // they still have the outcome, so the prepared branch commits
			requireSplit(t, peer)
			return
		}
		response, err := peer.sendUntilAnswered(peer.request("k"), "retry")
		require.NoError(t, err)
		require.Equal(t, "retry", response, "the first response is lost with its work")
		peer.requireLedgers("warm", "retry")
	})
}
