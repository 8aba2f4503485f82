package txn

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/memstore"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// scriptedTrip is how long each request to a scriptedDB takes.
const scriptedTrip = time.Millisecond

// scriptedLab is a client in last-resource mode on fake databases, for use in a synctest bubble. A
// test scripts the responses, and checks which requests the client sends in which round trip.
type scriptedLab struct {
	*Client
	t   *testing.T
	db  map[int]*scriptedDB
	all []Database

	mu        sync.Mutex
	requests  map[time.Duration][]string // by the time since epoch
	epoch     time.Time
	script    map[string]func(context.Context) error
	decisions map[core.TxID]core.Value
}

// withScripted runs test in a bubble, with databases of these numbers. The test opens the client.
func withScripted(t *testing.T, numbers []int, test func(t *testing.T, l *scriptedLab)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &scriptedLab{
			t: t, db: map[int]*scriptedDB{}, requests: map[time.Duration][]string{}, epoch: time.Now(),
			script: map[string]func(context.Context) error{}, decisions: map[core.TxID]core.Value{},
		}
		for _, n := range numbers {
			l.db[n] = l.newDB(n)
			l.all = append(l.all, l.db[n])
		}
		test(t, l)
	})
}

func (l *scriptedLab) config() Config {
	return Config{Cluster: "stub", Databases: l.all, Log: slog.New(slog.DiscardHandler)}
}

func (l *scriptedLab) open(changes ...func(*Config)) {
	config := l.config()
	for _, change := range changes {
		change(&config)
	}
	client, err := Open(limited(l.t), config)
	require.NoError(l.t, err)
	l.Client = client
	l.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		require.NoError(l.t, client.Close(ctx))
	})
}

// begin returns a transaction over all databases.
func (l *scriptedLab) begin() *Tx {
	tx, err := l.Begin(limited(l.t), l.all...)
	require.NoError(l.t, err)
	l.t.Cleanup(tx.Rollback) // the finalizer must not do it, outside the bubble
	l.rounds()
	return tx
}

// in returns a branch without counting as a use of it.
func (l *scriptedLab) in(tx *Tx, n int) *scriptedBranch {
	return tx.branches[n].Branch.(*scriptedBranch)
}

// on makes a request, such as "prepare 2", call f first. If f fails, the request has no effect.
func (l *scriptedLab) on(request string, f func(context.Context) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.script[request] = f
}

func (l *scriptedLab) fail(request string, err error) {
	l.on(request, func(context.Context) error { return err })
}

func (l *scriptedLab) delay(request string, d time.Duration) {
	l.on(request, func(context.Context) error { time.Sleep(d); return nil })
}

func (l *scriptedLab) respond(ctx context.Context, verb string, n int) error {
	l.mu.Lock()
	f := l.script[fmt.Sprint(verb, " ", n)]
	l.mu.Unlock()
	if f == nil {
		return nil
	}
	return f(ctx)
}

// send records a request, and takes one round trip.
func (l *scriptedLab) send(ctx context.Context, verb string, n int) error {
	l.mu.Lock()
	now := time.Since(l.epoch)
	l.requests[now] = append(l.requests[now], fmt.Sprint(verb, " ", n))
	l.mu.Unlock()
	time.Sleep(scriptedTrip)
	return l.respond(ctx, verb, n)
}

// rounds returns the requests since its last call. Commas separate those that were sent at the same
// time, as in "prepare 1, prepare 2; decide 3".
func (l *scriptedLab) rounds() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var rounds []string
	for _, at := range slices.Sorted(maps.Keys(l.requests)) {
		rounds = append(rounds, strings.Join(slices.Sorted(slices.Values(l.requests[at])), ", "))
	}
	clear(l.requests)
	return strings.Join(rounds, "; ")
}

// decide records v unless the transaction has a decision, and returns the one that holds.
func (l *scriptedLab) decide(tx core.TxID, v core.Value) core.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.decisions[tx] = cmp.Or(l.decisions[tx], v)
	return l.decisions[tx]
}

// orphan leaves a prepared branch in database n, of a transaction over all databases.
func (l *scriptedLab) orphan(n int, outcome core.Value) {
	var participants core.Set
	for num := range l.db {
		participants = participants.With(uint8(num))
	}
	tx, err := l.dispatcher.nextID(limited(l.t), participants)
	require.NoError(l.t, err)
	l.decide(tx, outcome)
	b, err := l.db[n].store.Begin(limited(l.t), l.databases.formatXID(tx, participants, uint8(n)))
	require.NoError(l.t, err)
	require.NoError(l.t, b.Prepare(limited(l.t)))
}

// scriptedDB keeps its catalog and its prepared branches in a memstore. Unlike a Resource it can be
// the last resource, and its branches implement all optional interfaces of package rm.
type scriptedDB struct {
	rm.Manager
	rm.Catalog
	rm.DecisionLog
	cut.Database
	lab   *scriptedLab
	store *memstore.Store
}

func (l *scriptedLab) newDB(n int) *scriptedDB {
	store := memstore.New()
	adapter := NewResource(n, store).adapter
	return &scriptedDB{Manager: adapter, Catalog: adapter, DecisionLog: adapter, lab: l, store: store}
}

func (d *scriptedDB) manager() rm.Manager { return d }

func (d *scriptedDB) Close() { _ = d.lab.respond(context.Background(), "close", d.Number()) }

func (d *scriptedDB) BeginAt(
	ctx context.Context, xid string, level sql.IsolationLevel,
) (rm.Branch, error) {
	if err := d.lab.respond(ctx, "connect", d.Number()); err != nil {
		return nil, err
	}
	b, err := d.Begin(ctx, xid)
	return &scriptedBranch{Branch: b, db: d, level: level, activity: rm.Written}, err
}

func (d *scriptedDB) Resolve(ctx context.Context, xid string, commit bool) error {
	if err := d.lab.send(ctx, resolveRequest(commit), d.Number()); err != nil {
		return err
	}
	return d.Manager.Resolve(ctx, xid, commit)
}

func resolveRequest(commit bool) string {
	if commit {
		return "commit prepared"
	}
	return "rollback prepared"
}

func (d *scriptedDB) AddRange(ctx context.Context, _ rm.Range) error {
	return d.lab.respond(ctx, "add range", d.Number())
}

func (d *scriptedDB) Decision(ctx context.Context, tx core.TxID, abort bool) (core.Value, error) {
	if err := d.lab.respond(ctx, "read decision", d.Number()); err != nil {
		return core.NoValue, err
	}
	if abort {
		return d.lab.decide(tx, core.Aborted), nil
	}
	return d.lab.decide(tx, core.NoValue), nil
}

// TakeTurn always fails, because a scriptedDB has no snapshots.
func (d *scriptedDB) TakeTurn(context.Context, cut.Attempt) (cut.Gate, error) {
	return nil, errStoreDown
}

// scriptedBranch reports what a test has stored in its fields.
type scriptedBranch struct {
	rm.Branch
	db *scriptedDB

	// Set by the client.
	level      sql.IsolationLevel
	lockLimits []time.Duration
	isAlone    bool

	// Set by the test.
	activity                                     rm.Activity
	wrote, commitsFirst                          bool
	isExposed, hasRejectedCall, endedByStatement bool
	sealErr, lockErr, failure                    error
}

func (b *scriptedBranch) send(
	ctx context.Context, verb string, do func(context.Context) error,
) error {
	if err := b.db.lab.send(ctx, verb, b.db.Number()); err != nil {
		b.Release()
		return err
	}
	return do(ctx)
}

func (b *scriptedBranch) Start(ctx context.Context, isAlone bool, _ time.Duration) error {
	b.isAlone = isAlone
	return b.db.lab.send(ctx, "start", b.db.Number())
}

func (b *scriptedBranch) Wrote(ctx context.Context) bool {
	return b.db.lab.send(ctx, "ask", b.db.Number()) != nil || b.wrote
}

func (b *scriptedBranch) Prepare(ctx context.Context) error {
	return b.send(ctx, "prepare", b.Branch.Prepare)
}

func (b *scriptedBranch) CommitOnePhase(ctx context.Context) error {
	return b.send(ctx, "commit", b.Branch.CommitOnePhase)
}

func (b *scriptedBranch) Rollback(ctx context.Context) error {
	return b.send(ctx, "rollback", b.Branch.Rollback)
}

func (b *scriptedBranch) Resolve(ctx context.Context, commit bool) error {
	return b.send(ctx, resolveRequest(commit), func(ctx context.Context) error {
		return b.Branch.Resolve(ctx, commit)
	})
}

func (b *scriptedBranch) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	return b.send(ctx, "decide", func(ctx context.Context) error {
		if b.db.lab.decide(tx, core.Committed) != core.Committed {
			b.Release()
			return rm.RolledBack(rm.ErrFenced)
		}
		return b.Branch.CommitOnePhase(ctx)
	})
}

func (b *scriptedBranch) LimitLockWaits(d time.Duration) { b.lockLimits = append(b.lockLimits, d) }

func (b *scriptedBranch) Seal(context.Context) error                    { return b.sealErr }
func (b *scriptedBranch) Activity() rm.Activity                         { return b.activity }
func (b *scriptedBranch) CommitsFirst() bool                            { return b.commitsFirst }
func (b *scriptedBranch) LockTimeoutError(context.Context, error) error { return b.lockErr }
func (b *scriptedBranch) IsExposed() bool                               { return b.isExposed }
func (b *scriptedBranch) HasRejectedCall() bool                         { return b.hasRejectedCall }

func (b *scriptedBranch) EndedByStatement(context.Context) bool { return b.endedByStatement }
func (b *scriptedBranch) HasFailed(context.Context) bool        { return b.failure != nil }
func (b *scriptedBranch) Failure(context.Context) error         { return b.failure }

// use describes what the application has done in databases 1, 2 and so on, with one letter each:
//
//   - nothing
//     r  it has read
//     s  it has read at the serializable level
//     m  it has written, but only the database knows that
//     w  it has written
//     x  it has written, and has taken the connection itself
func (l *scriptedLab) use(tx *Tx, letters string) {
	for i, letter := range letters {
		b := l.in(tx, i+1)
		b.wrote, b.commitsFirst, b.isExposed = letter == 'm', letter == 's', letter == 'x'
		switch letter {
		case '-':
			b.activity = rm.Unused
		case 'r', 's', 'm':
			b.activity = rm.MaybeWritten
		}
	}
}
