package txn

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/memstore"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// queryCase describes a query about a transaction in databases 1 and 2. There is no database 4.
type queryCase struct {
	named    core.Set // the participants in the queried ID
	restarts bool     // the servers restart one at a time while database 2 is down
	missed   bool     // one server is down while the transaction's service runs
}

// A service dies between its prepares and its votes, and database 2 goes down. Another service's
// query aborts the transaction. The servers must retain that abort until the database is back,
// however many transactions finish meanwhile, and must then have nothing open.
func TestAbortByQueryReachesDatabaseThatIsDown(t *testing.T) {
	defer stabilizeScheduling()()
	for name, c := range map[string]queryCase{
		"right ID, restarts":         {named: core.SetOf(1, 2), restarts: true},
		"a server misses the client": {named: core.SetOf(1, 2), restarts: true, missed: true},
		"unused number":              {named: core.SetOf(1, 4)},
		"unused number, restarts":    {named: core.SetOf(1, 4), restarts: true},
		"number of another database": {named: core.SetOf(1, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			runQueries(t, func(ctx context.Context, r *queryRun) { r.run(ctx, c) })
		})
	}
}

// The leader first hears of such an abort from a participant, whose word is no better than a query.
func TestRefusalToPrepareAwaitsOnlyItsParticipants(t *testing.T) {
	defer stabilizeScheduling()()
	runQueries(t, func(ctx context.Context, r *queryRun) {
		client, databases := r.open(ctx, 1, 2, 3)
		r.stores[2].Fail("Prepare", ErrRolledBack)
		r.stores[3].Fail("RollbackPrepared", errors.New("connection refused"))
		for range 20 {
			tx, err := client.Begin(ctx, databases[:2]...)
			must(err)
			assert.ErrorIs(r.t, tx.Commit(ctx), ErrAborted)
		}
		time.Sleep(100 * time.Millisecond)
		assert.Empty(r.t, r.awaited(ctx))
		r.stores[3].Fail("RollbackPrepared", nil)
		assert.NoError(r.t, client.Close(ctx))
	})
}

func TestAbortByQueryAwaitsNoRetiredDatabase(t *testing.T) {
	defer stabilizeScheduling()()
	runQueries(t, func(ctx context.Context, r *queryRun) {
		orphan, participants := r.runAndEnd(ctx, 1, 2, 3)
		operator, _ := r.open(ctx, 1, 2, -3)
		time.Sleep(3 * time.Second)
		must(operator.Close(ctx))
		other, _ := r.open(ctx, 1, 2)
		assert.ErrorIs(r.t, other.Outcome(ctx, link.ID(orphan, participants)), ErrAborted)
		time.Sleep(15 * time.Second)
		assert.Empty(r.t, r.awaited(ctx))
		assert.NoError(r.t, other.Close(ctx))
	})
}

// runQueries runs a service beside three servers that retain four outcomes, in virtual time.
func runQueries(t *testing.T, service func(context.Context, *queryRun)) {
	t.Helper()
	r := &simRun{
		simPlan: simPlan{keep: 4}, log: simLogger(), counts: map[string]int{},
		machines: map[string]simMachine{},
	}
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		r.w = simtime.New(1, 0, nil)
		for _, name := range simServers {
			r.w.Process(name, r.server)
		}
		done := make(chan struct{})
		r.w.Process("service1", func(ctx context.Context, h *simtime.Host) {
			defer close(done)
			q := &queryRun{simRun: r, t: t, h: h}
			for n := range q.stores {
				q.stores[n] = memstore.New()
			}
			service(ctx, q)
		})
		<-done
		assert.NoError(t, r.w.Stop())
	}))
	require.Empty(t, r.rule, r.text)
}

type queryRun struct {
	*simRun
	t      *testing.T
	h      *simtime.Host
	stores [4]*memstore.Store // by database number
}

func (r *queryRun) run(ctx context.Context, c queryCase) {
	other, otherDatabases := r.open(ctx, 1, 3)
	defer func() { assert.NoError(r.t, other.Close(ctx)) }()
	if c.missed {
		r.w.Begin(simtime.Fault{Kind: "crash", Who: simServers[2:3], For: 8 * time.Second})
		time.Sleep(time.Second)
	}
	orphan, participants := r.runAndEnd(ctx, 1, 2)
	// The recovery of a branch in database 1 would reveal the participants, so that one has none.
	name := xid.Namespace{Cluster: "sim"}.Format(orphan, participants, 2)
	branch, err := r.stores[2].Begin(ctx, name)
	must(err)
	must(branch.Prepare(ctx))

	assert.ErrorIs(r.t, other.Outcome(ctx, link.ID(orphan, c.named)), ErrAborted)
	time.Sleep(15 * time.Second)
	if c.restarts {
		r.restartServers()
	}
	for range 3 * r.keep {
		tx, err := other.Begin(ctx, otherDatabases...)
		must(err)
		assert.NoError(r.t, tx.Commit(ctx))
	}
	time.Sleep(3 * time.Second)
	awaited := r.awaited(ctx)
	assert.NotEmpty(r.t, awaited)
	for _, databases := range awaited { // after a restart, the unused number may seem real
		assert.Contains(r.t, [][]int{{2}, {2, 4}}, databases)
	}
	if c.restarts { // which also empties their caches of outcomes
		r.restartServers()
	}

	back, _ := r.open(ctx, 1, 2)
	defer func() { assert.NoError(r.t, back.Close(ctx)) }()
	time.Sleep(15 * time.Second)
	prepared, err := r.stores[2].Recover(ctx)
	must(err)
	assert.Empty(r.t, prepared)
	assert.Empty(r.t, r.awaited(ctx))
}

// runAndEnd runs a service that commits once in its first two databases. It returns the ID that its
// next such transaction would have.
func (r *queryRun) runAndEnd(ctx context.Context, numbers ...int) (core.TxID, core.Set) {
	client, databases := r.open(ctx, numbers...)
	tx, err := client.Begin(ctx, databases[:2]...)
	must(err)
	must(tx.Commit(ctx))
	must(client.Close(ctx))
	next := tx.id
	next.Seq++
	return next, tx.participants
}

// open opens a client. A negative number stands for a retired database.
func (r *queryRun) open(ctx context.Context, numbers ...int) (*Client, []Database) {
	var databases []Database
	for _, n := range numbers {
		if n < 0 {
			databases = append(databases, Retired(-n))
		} else {
			databases = append(databases, NewResource(n, r.stores[n]))
		}
	}
	client, err := Open(ctx, Config{
		Cluster: "sim", Servers: simAddresses(simServers), Databases: databases, Log: r.log,
		random: r.h.Random, dial: slowDialer(r.h),
	})
	must(err)
	return client, databases
}

func (r *queryRun) restartServers() {
	for _, name := range simServers {
		r.w.Begin(simtime.Fault{Kind: "crash", Who: []string{name}, For: time.Second})
		time.Sleep(4 * time.Second)
	}
}

// awaited returns, for each open transaction of each server, the databases that it waits for.
func (r *queryRun) awaited(ctx context.Context) (all [][]int) {
	for i, address := range simAddresses(simServers) {
		d := link.Dialer{Address: address, Number: i + 1, Net: slowDialer(r.h)}
		status, err := d.Ask(ctx, "sim", len(simServers), link.AskStatus)
		must(err)
		assert.Len(r.t, status.Transactions, status.Open)
		for _, open := range status.Transactions {
			all = append(all, open.Missing)
		}
	}
	return all
}
