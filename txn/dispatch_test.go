package txn

import (
	"context"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// quick is a fake database in which every operation succeeds at once.
type quick struct {
	n    int
	open atomic.Int64 // transactions
}

func (q *quick) manager() rm.Manager { return q }

func (q *quick) Number() int                                                  { return q.n }
func (q *quick) Close()                                                       {}
func (q *quick) Check(context.Context, *slog.Logger, rm.Role) (string, error) { return "", nil }
func (q *quick) Resolve(context.Context, string, bool) error                  { return nil }
func (q *quick) Recover(context.Context, time.Duration, ...string) ([]string, error) {
	return nil, nil
}

func (q *quick) CheckRecovery(context.Context, bool) error                 { return nil }
func (q *quick) ListPrepared(context.Context) ([]rm.PreparedBranch, error) { return nil, nil }

func (q *quick) Register(_ context.Context, _ string, change func(*catalog.Catalog) error) error {
	return change(&catalog.Catalog{})
}

func (q *quick) Begin(context.Context, string) (rm.Branch, error) {
	q.open.Add(1)
	return &quickBranch{db: q}, nil
}

type quickBranch struct {
	rm.Branch
	db *quick
}

func (b *quickBranch) Seal(context.Context) error    { return nil }
func (b *quickBranch) Prepare(context.Context) error { return nil }
func (b *quickBranch) Release()                      {}

func (b *quickBranch) Resolve(ctx context.Context, _ bool) error { return b.Rollback(ctx) }

func (b *quickBranch) Rollback(context.Context) error {
	b.db.open.Add(-1)
	return nil
}

// TestLeakedTransactionIsRolledBack: it is logged, and its ID is reused. A Tx that is still
// referenced, or has ended, is left alone.
func TestLeakedTransactionIsRolledBack(t *testing.T) {
	t.Parallel()
	a, b, said := &quick{n: 1}, &quick{n: 2}, &logs{}
	client := newCluster(t).open(func(c *Config) {
		longTimeouts(c)
		said.use(c)
	}, a, b)
	held, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	forget := func() string {
		ended, err := client.Begin(t.Context(), a, b)
		require.NoError(t, err)
		require.NoError(t, ended.Commit(t.Context()))
		tx, err := client.Begin(t.Context(), a, b)
		require.NoError(t, err)
		return link.ID(tx.id, tx.participants)
	}
	id := forget()
	require.Eventually(t, func() bool {
		runtime.GC()
		return a.open.Load() == 1 && b.open.Load() == 1
	}, time.Minute, time.Millisecond)
	require.Contains(t, said.String(), "neither Commit nor Rollback was called")
	require.Contains(t, said.String(), id)
	require.Contains(t, said.String(), "dispatch_test.go:")
	require.NoError(t, held.Commit(t.Context()))
	require.Eventually(t, func() bool {
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		return len(client.paxos.unused) == 1
	}, time.Minute, time.Millisecond)
	next, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	defer next.Rollback()
	require.Equal(t, id, next.ID())
	runtime.GC()
	require.Equal(t, 1, strings.Count(said.String(), "neither"))
}

// TestLongTransactionCostsNothing: the client's memory does not grow with the transactions that
// complete meanwhile. Each has two of three databases, so no state machine sees all of them.
func TestLongTransactionCostsNothing(t *testing.T) {
	t.Parallel()
	all := [...]Database{&quick{n: 1}, &quick{n: 2}, &quick{n: 3}}
	client := newCluster(t).open(longTimeouts, all[:]...)
	long, err := client.Begin(t.Context(), all[:]...)
	require.NoError(t, err)
	defer long.Rollback()
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			for range 25 {
				tx, err := client.Begin(t.Context(), all[i%3], all[(i+1)%3])
				if err == nil {
					err = tx.Commit(t.Context())
				}
				require.NoError(t, err)
			}
		})
	}
	group.Wait()
	require.Eventually(t, func() bool {
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		return len(client.dispatcher.txs) == 0
	}, time.Minute, time.Millisecond)
	client.dispatcher.mu.Lock()
	facts := client.paxos.node.Machine.(core.Describer).Describe()
	remembered := len(client.paxos.session.remembered)
	client.dispatcher.mu.Unlock()
	require.Zero(t, remembered)
	require.LessOrEqual(t, len(facts), len(all), "what each resource manager knows: %v", facts)
}

// slow is a quick database that prepares when the test allows it.
type slow struct {
	*quick
	prepares chan bool
	left     atomic.Bool // its connection has been released
}

func (s *slow) manager() rm.Manager { return s }

type slowBranch struct {
	quickBranch
	slow *slow
}

func (s *slow) Begin(context.Context, string) (rm.Branch, error) {
	return &slowBranch{quickBranch{db: s.quick}, s}, nil
}

func (b *slowBranch) Release() { b.slow.left.Store(true) }

func (b *slowBranch) Prepare(context.Context) error {
	b.slow.prepares <- true
	<-b.slow.prepares
	return nil
}

// TestConnectionIsKeptDuringPrepare: servers of older versions forget an aborted transaction at
// once. A connection must not return to its pool in the middle of a statement.
func TestConnectionIsKeptDuringPrepare(t *testing.T) {
	t.Parallel()
	a, b := &quick{n: 1}, &slow{quick: &quick{n: 2}, prepares: make(chan bool)}
	client := newCluster(t).open(longTimeouts, a, b)
	tx, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- tx.Commit(t.Context()) }()
	wait(t, "a prepare", b.prepares)
	for num := range uint8(2) {
		client.paxos.receive([]core.Message{{
			Type: core.MsgForgotten, From: core.Role{Kind: core.Leader, ID: 1},
			To: core.Role{Kind: core.RM, ID: num + 1}, Tx: tx.id, Members: tx.participants,
		}})
	}
	require.Error(t, wait(t, "an outcome", ended))
	require.False(t, b.left.Load())
	b.prepares <- true
	require.Eventually(t, b.left.Load, time.Minute, time.Millisecond)
}

// TestForgetCoversAllUpToLowWaterMark, because their own messages may be lost, and no others.
func TestForgetCoversAllUpToLowWaterMark(t *testing.T) {
	t.Parallel()
	client := newCluster(t).open(longTimeouts, &quick{n: 1})
	client.dispatcher.mu.Lock()
	defer client.dispatcher.mu.Unlock()
	defer clear(client.dispatcher.txs)
	p := client.paxos
	id := func(seq uint32) core.TxID { return link.TxOf(uint64(p.session.idRange)<<32 | uint64(seq)) }
	for _, seq := range []uint32{3, 1, 6, 5, 2, 4} {
		client.dispatcher.txs[id(seq)] = &txState{participants: 1, remembered: 1}
		p.session.remember(seq)
	}
	p.forget(&core.Message{
		Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1},
		To: core.Role{Kind: core.RM, ID: 1}, Tx: id(5), Members: 1, Low: 3,
	})
	require.Equal(t, []uint32{4, 6}, p.session.remembered)
	require.Len(t, client.dispatcher.txs, 2)
}

// TestNoOperationRunsInUnregisteredDatabase: until a database is registered, the client knows
// neither its identity nor the XID suffix. It would find no branch, and report that as resolved.
func TestNoOperationRunsInUnregisteredDatabase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		joined bool
		down   error
		runs   bool
	}{
		{name: "during Open"},
		{name: "unavailable since Open", joined: true, down: context.DeadlineExceeded},
		{name: "registered", joined: true, runs: true},
	} {
		client, err := newClient(Config{Cluster: "shop", Databases: []Database{&quick{n: 1}}})
		require.NoError(t, err)
		client.databases.joined, client.databases.down[1] = c.joined, c.down
		d := client.dispatcher
		d.mu.Lock()
		d.dispatch(core.Message{
			Type: core.MsgCommit, Tx: link.TxOf(1), Members: core.SetOf(1, 2),
			To: core.Role{Kind: core.Resource, ID: 1},
		})
		runs := len(d.busy) > 0
		d.draining = true // discards the queued operation
		d.mu.Unlock()
		require.NoError(t, client.Close(limited(t)))
		require.Equal(t, c.runs, runs, c.name)
	}
}
