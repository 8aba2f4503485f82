package txn

import (
	"context"
	"errors"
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
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// stubDB is a resource manager with a catalog and a decision log, for tests in virtual time. Unlike
// simDB it has no network, rows or locks. Instead a test can make any one method fail or hang.
type stubDB struct {
	*stubTables
	number int
}

// stubTables is the content of a stubDB, which may have several numbers by mistake.
type stubTables struct {
	name string

	mu            sync.Mutex
	databaseID    string
	registrations []catalog.Registration
	ranges        map[int64]stubRange
	decisions     map[core.TxID]core.Value
	branches      map[string]core.Value // by XID: Prepared, or how it was resolved
	role          rm.Role               // of the latest Check
	seen          rm.Sightings
	calls         map[string]int
	faults        map[string]func(context.Context) error
}

type stubRange struct {
	rm.Range
	written time.Time
}

const stubCluster = "shop"

var (
	errStubDenied = errors.New("permission denied")
	errStubDown   = fmt.Errorf("no response: %w", context.DeadlineExceeded)
)

func newStubDB(number int) *stubDB {
	return &stubDB{number: number, stubTables: &stubTables{
		name: fmt.Sprint("stub ", number), ranges: map[int64]stubRange{},
		decisions: map[core.TxID]core.Value{}, branches: map[string]core.Value{},
		calls: map[string]int{}, faults: map[string]func(context.Context) error{},
	}}
}

// before runs f before each call of a method. If f returns an error, the method has no effect.
func (d *stubDB) before(method string, f func(context.Context) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults[method] = f
}

// fail makes a method fail, or work again if err is nil.
func (d *stubDB) fail(method string, err error) {
	d.before(method, func(context.Context) error { return err })
}

func (d *stubDB) hang(method string) {
	d.before(method, func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
}

func (d *stubDB) call(ctx context.Context, method string, body func() error) error {
	d.mu.Lock()
	d.calls[method]++
	fault := d.faults[method]
	d.mu.Unlock()
	if fault != nil {
		if err := fault(ctx); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return body()
}

func stubQuery[T any](ctx context.Context, d *stubDB, method string, f func() T) (v T, err error) {
	err = d.call(ctx, method, func() error {
		v = f()
		return nil
	})
	return v, err
}

func (d *stubDB) count(method string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.calls[method]
}

func (d *stubDB) has(rangeID int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ranges[rangeID].ID != 0
}

func (d *stubDB) decision(tx core.TxID) core.Value {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.decisions[tx]
}

func (d *stubDB) xidOf(tx core.TxID, participants core.Set) string {
	return xid.Namespace{Cluster: stubCluster}.Format(tx, participants, uint8(d.number))
}

func (d *stubDB) branch(tx core.TxID, participants core.Set) core.Value {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.branches[d.xidOf(tx, participants)]
}

// orphan adds the prepared branch of a client that has crashed.
func (d *stubDB) orphan(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.branches[text] = core.Prepared
}

// addRange adds a range or marker row of this age.
func (d *stubDB) addRange(id int64, participants string, age time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	row := rm.Range{ID: id, Cluster: stubCluster, Participants: participants}
	d.ranges[id] = stubRange{row, time.Now().Add(-age)}
}

func (d *stubDB) manager() rm.Manager { return d }
func (d *stubDB) Number() int         { return d.number }
func (d *stubDB) Close()              {}

func (d *stubDB) Check(ctx context.Context, _ *slog.Logger, role rm.Role) (string, error) {
	return stubQuery(ctx, d, "Check", func() string {
		d.role = role
		return d.name
	})
}

func (d *stubDB) CheckRecovery(ctx context.Context, _ bool) error {
	return d.call(ctx, "CheckRecovery", func() error { return nil })
}

// Register writes in a second call, "WriteCatalog".
func (d *stubDB) Register(
	ctx context.Context, _ string, change func(*catalog.Catalog) error,
) error {
	var c catalog.Catalog
	err := d.call(ctx, "Register", func() error {
		c.Name, c.DatabaseID, c.Registrations = d.name, d.databaseID, slices.Clone(d.registrations)
		return change(&c)
	})
	if err != nil || !c.Dirty {
		return err
	}
	return d.call(ctx, "WriteCatalog", func() error {
		if d.databaseID = c.DatabaseID; c.Own.Number > 0 {
			isOwn := func(r catalog.Registration) bool { return r.Suffix == c.Own.Suffix }
			d.registrations = append(slices.DeleteFunc(d.registrations, isOwn), c.Own)
		}
		return nil
	})
}

func (d *stubDB) Resolve(ctx context.Context, text string, commit bool) error {
	return d.call(ctx, "Resolve", func() error {
		if d.branches[text] == core.Prepared {
			d.branches[text] = stubOutcome(commit)
		}
		return nil
	})
}

func stubOutcome(commit bool) core.Value {
	if commit {
		return core.Committed
	}
	return core.Aborted
}

func (d *stubDB) preparedXIDs() []string {
	isResolved := func(text string) bool { return d.branches[text] != core.Prepared }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.branches)), isResolved)
}

func (d *stubDB) Recover(
	ctx context.Context, age time.Duration, prefixes ...string,
) ([]string, error) {
	return stubQuery(ctx, d, "Recover", func() []string {
		return d.seen.Update(d.preparedXIDs(), age, prefixes)
	})
}

func (d *stubDB) ListPrepared(ctx context.Context) ([]rm.PreparedBranch, error) {
	return stubQuery(ctx, d, "ListPrepared", func() (all []rm.PreparedBranch) {
		for _, text := range d.preparedXIDs() {
			all = append(all, rm.PreparedBranch{XID: text})
		}
		return all
	})
}

// insert writes a decision unless there is one. The caller holds mu.
func (d *stubDB) insert(tx core.TxID, v core.Value) error {
	switch rangeID, _ := xid.RecordKey(tx); {
	case d.decisions[tx] != core.NoValue:
	case d.ranges[rangeID].ID == 0:
		return rm.ErrUnknownRange
	default:
		d.decisions[tx] = v
	}
	return nil
}

func (d *stubDB) Decision(
	ctx context.Context, tx core.TxID, abortIfAbsent bool,
) (v core.Value, err error) {
	err = d.call(ctx, "Decision", func() (err error) {
		if abortIfAbsent {
			err = d.insert(tx, core.Aborted)
		}
		v = d.decisions[tx]
		return err
	})
	return v, err
}

func (d *stubDB) InsertHeuristic(ctx context.Context, tx core.TxID, commit bool) error {
	return d.call(ctx, "InsertHeuristic", func() error {
		if d.decisions[tx] != core.NoValue {
			return errors.New("duplicate key")
		}
		d.decisions[tx] = stubOutcome(commit)
		return nil
	})
}

func (d *stubDB) AddRange(ctx context.Context, r rm.Range) error {
	return d.call(ctx, "AddRange", func() error {
		if d.ranges[r.ID].ID != 0 {
			return rm.ErrRangeExists
		}
		d.ranges[r.ID] = stubRange{r, time.Now()}
		return nil
	})
}

func (d *stubDB) HasRange(ctx context.Context, id int64) (bool, error) {
	return stubQuery(ctx, d, "HasRange", func() bool { return d.ranges[id].ID != 0 })
}

func (d *stubDB) SetRangeParticipants(ctx context.Context, id int64, participants string) error {
	return d.call(ctx, "SetRangeParticipants", func() error {
		r := d.ranges[id]
		r.Participants = participants
		d.ranges[id] = r
		return nil
	})
}

func (d *stubDB) ExpiredRanges(
	ctx context.Context, _ string, age time.Duration, limit int,
) ([]rm.Range, error) {
	return stubQuery(ctx, d, "ExpiredRanges", func() (expired []rm.Range) {
		for _, id := range slices.Sorted(maps.Keys(d.ranges)) {
			if r := d.ranges[id]; time.Since(r.written) > age && len(expired) < limit {
				expired = append(expired, r.Range)
			}
		}
		return expired
	})
}

func (d *stubDB) DeleteRange(ctx context.Context, id int64, confirmUnused func() error) error {
	if err := confirmUnused(); err != nil {
		return err
	}
	return d.call(ctx, "DeleteRange", func() error {
		delete(d.ranges, id)
		return nil
	})
}

func (d *stubDB) Barrier(ctx context.Context) error {
	return d.call(ctx, "Barrier", func() error { return nil })
}

func (d *stubDB) PeekRegistrations(ctx context.Context, _ string) ([]catalog.Registration, error) {
	return stubQuery(ctx, d, "PeekRegistrations", func() []catalog.Registration {
		return slices.Clone(d.registrations)
	})
}

func (d *stubDB) PeekDecision(ctx context.Context, tx core.TxID) (core.Value, error) {
	return stubQuery(ctx, d, "PeekDecision", func() core.Value { return d.decisions[tx] })
}

func (d *stubDB) PeekRange(ctx context.Context, id int64) (bool, error) {
	return d.HasRange(ctx, id)
}

func (d *stubDB) PeekParticipants(ctx context.Context, _ string) ([]string, error) {
	return stubQuery(ctx, d, "PeekParticipants", func() (lists []string) {
		for _, r := range d.ranges {
			lists = append(lists, r.Participants)
		}
		return lists
	})
}

func (d *stubDB) Begin(_ context.Context, text string) (rm.Branch, error) {
	return stubBranch{d, text}, nil
}

// stubBranch counts as written.
type stubBranch struct {
	db  *stubDB
	xid string
}

func (stubBranch) Seal(context.Context) error           { return nil }
func (stubBranch) CommitOnePhase(context.Context) error { return nil }
func (stubBranch) Rollback(context.Context) error       { return nil }
func (stubBranch) Release()                             {}

func (b stubBranch) Prepare(ctx context.Context) error {
	return b.db.call(ctx, "Prepare", func() error {
		b.db.branches[b.xid] = core.Prepared
		return nil
	})
}

func (b stubBranch) Resolve(ctx context.Context, commit bool) error {
	return b.db.Resolve(ctx, b.xid, commit)
}

func (b stubBranch) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	return b.db.call(ctx, "CommitWithDecision", func() error {
		if err := b.db.insert(tx, core.Committed); err != nil {
			return rm.RolledBack(err)
		}
		if b.db.decisions[tx] != core.Committed {
			return rm.RolledBack(rm.ErrFenced)
		}
		return nil
	})
}

// stubLab has the databases 1 to 3, and the log of its clients.
type stubLab struct {
	t       *testing.T
	a, b, c *stubDB

	mu  sync.Mutex
	log strings.Builder
}

func runStubLab(t *testing.T, test func(t *testing.T, l *stubLab)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, &stubLab{t: t, a: newStubDB(1), b: newStubDB(2), c: newStubDB(3)})
	})
}

func runStubCase(t *testing.T, name string, test func(t *testing.T, l *stubLab)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { runStubLab(t, test) })
}

func (l *stubLab) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(line)
}

func (l *stubLab) logged() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.String()
}

func (l *stubLab) ctx() context.Context { return within(l.t, time.Minute) }

func (l *stubLab) config(databases ...Database) Config {
	return Config{
		Cluster: stubCluster, Databases: databases, Log: slog.New(slog.NewTextHandler(l, nil)),
	}
}

func (l *stubLab) tryOpen(config Config) (*Client, error) {
	client, err := Open(l.ctx(), config)
	if err == nil {
		l.t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			require.NoError(l.t, client.Close(ctx), "a transaction has not completed")
		})
	}
	return client, err
}

func (l *stubLab) open(databases ...Database) *Client {
	l.t.Helper()
	client, err := l.tryOpen(l.config(databases...))
	require.NoError(l.t, err)
	return client
}

func (l *stubLab) begin(client *Client, databases ...Database) *Tx {
	l.t.Helper()
	tx, err := client.Begin(l.ctx(), databases...)
	require.NoError(l.t, err)
	l.t.Cleanup(tx.Rollback)
	return tx
}

// registry returns a registry that has admitted no database yet. It is in Paxos Commit mode if
// servers is not nil.
func (l *stubLab) registry(servers func() ([]string, bool), databases ...Database) *registry {
	l.t.Helper()
	config := l.config(databases...)
	managers, err := config.validate()
	require.NoError(l.t, err)
	r := newRegistry(&config, managers)
	if r.servers = servers; servers != nil {
		config.Servers = []string{"never dialed"}
	}
	return r
}

// stubRangeID is the ID of a range, and so are its successors.
const stubRangeID = xid.LastResourceBit >> xid.SeqBits
