package txn

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// simLease is a lock of a simulated database that ends with its session, or when it expires.
type simLease struct {
	session *simSession
	expires time.Time
}

func (l simLease) isHeld() bool {
	return l.session != nil && !l.session.ended && time.Now().Before(l.expires)
}

// awaitGate delays a decision while the gate is locked. Callers hold mu.
func (d *simDB) awaitGate() error {
	for alive := d.alive; d.gate.isHeld(); {
		d.mu.Unlock()
		time.Sleep(time.Millisecond)
		d.mu.Lock()
		if alive.Err() != nil {
			return errSimBrokenConn
		}
	}
	return nil
}

// simCutConn is a connection of a cut. It implements both cut.Gate and cut.Snapshot.
type simCutConn struct {
	p        *simPool
	conn     net.Conn
	isBroken bool
	rows     map[int]int // the snapshot
}

var _ cut.Database = (*simPool)(nil)

// onCutConn has the database call f with its mutex held.
func onCutConn[T any](
	ctx context.Context, c *simCutConn, f func(*simDB, *simSession) T,
) (result T, err error) {
	if c.isBroken {
		return result, errSimBrokenConn
	}
	d := c.p.simDB
	result, err = request(ctx, d, c.conn, func(s *simSession) T {
		d.mu.Lock()
		defer d.mu.Unlock()
		return f(d, s)
	})
	c.isBroken = err != nil
	return result, err
}

func (c *simCutConn) do(ctx context.Context, f func(*simDB, *simSession) error) error {
	failed, err := onCutConn(ctx, c, f)
	return errors.Join(failed, err)
}

func (p *simPool) TakeTurn(ctx context.Context, _ cut.Attempt) (cut.Gate, error) {
	conn, err := p.take(ctx)
	if err != nil {
		return nil, err
	}
	c := &simCutConn{p: p, conn: conn}
	err = c.do(ctx, func(d *simDB, s *simSession) error {
		if d.turn.isHeld() {
			return cut.ErrBusy
		}
		d.turn = simLease{s, time.Now().Add(cut.TurnLimit)}
		return nil
	})
	if err != nil {
		c.Release(ctx)
		return nil, err
	}
	return c, nil
}

func (p *simPool) BeginSnapshot(ctx context.Context, _ cut.Attempt) (cut.Snapshot, error) {
	conn, err := p.take(ctx)
	if err != nil {
		return nil, err
	}
	return &simCutConn{p: p, conn: conn}, nil
}

// Markers omits database 2, the only last resource, because every View has it.
func (c *simCutConn) Markers(context.Context, core.Set) ([]cut.Marker, error) { return nil, nil }

// Lock has a short limit in some calls, because few faults of a run fall into a cut.
func (c *simCutConn) Lock(ctx context.Context) error {
	limit := cut.GateLimit
	if c.p.h.Random(8) == 0 {
		limit = 5 * time.Millisecond
	}
	return c.do(ctx, func(d *simDB, s *simSession) error {
		if d.turn.session != s {
			return errSimBrokenConn
		}
		d.gate = simLease{s, time.Now().Add(limit)}
		return nil
	})
}

func (c *simCutConn) Unlock(ctx context.Context) error {
	return c.do(ctx, func(d *simDB, s *simSession) error {
		if d.gate.session != s || !d.gate.isHeld() {
			return errors.New("the gate has expired")
		}
		d.gate = simLease{}
		return nil
	})
}

func (c *simCutConn) Prepared(ctx context.Context) ([]string, error) {
	return onCutConn(ctx, c, func(d *simDB, _ *simSession) []string {
		return slices.Sorted(maps.Keys(d.prepared))
	})
}

func (c *simCutConn) Committed(ctx context.Context, keys []cut.Key) ([]cut.Key, error) {
	return onCutConn(ctx, c, func(d *simDB, _ *simSession) []cut.Key {
		return slices.DeleteFunc(slices.Clone(keys), func(k cut.Key) bool {
			return d.rows[simDecision(xid.FromRecordKey(k.Range, k.Seq))] != int(core.Committed)
		})
	})
}

func (c *simCutConn) Ranges(ctx context.Context, ids []int64) ([]int64, error) {
	return onCutConn(ctx, c, func(d *simDB, _ *simSession) []int64 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int64) bool {
			return d.rows[simRangeRow(id)] == 0
		})
	})
}

func (c *simCutConn) Barrier(ctx context.Context) error {
	return c.do(ctx, func(d *simDB, _ *simSession) error {
		d.mu.Unlock()
		defer d.mu.Lock()
		if !d.replicate(d.cancelDelay()) {
			return errors.New("the standby is unavailable")
		}
		return nil
	})
}

// Take is delayed at random, so that commits can come between two snapshots.
func (c *simCutConn) Take(ctx context.Context) (err error) {
	time.Sleep(c.p.h.Random(100 * time.Millisecond))
	c.rows, err = onCutConn(ctx, c, func(d *simDB, _ *simSession) map[int]int {
		return maps.Clone(d.rows)
	})
	return err
}

// simSnapshot is the branch of a View.
type simSnapshot struct {
	rm.Branch // nil, because View must call none of its methods
	rows      map[int]int
}

func (c *simCutConn) Branch() rm.Branch { return simSnapshot{rows: c.rows} }

func (c *simCutConn) Check(ctx context.Context) error {
	return c.do(ctx, func(*simDB, *simSession) error { return nil })
}

func (c *simCutConn) Release(ctx context.Context) {
	err := c.do(ctx, func(d *simDB, s *simSession) error {
		if d.turn.session == s {
			d.turn = simLease{}
		}
		return nil
	})
	if err != nil {
		c.conn.Close()
		c.conn = nil
	}
	c.p.idle <- c.conn
}

// view records a View as a read of one row, and compares the databases in all shared rows.
func (c *simClient) view(ctx context.Context, q *simRequest) {
	ctx, cancel := context.WithTimeout(ctx, max(q.within, time.Second))
	defer cancel()
	pending := c.record.Call(c.id, simOp{row: q.row})
	var saw [2]map[int]int
	err := c.client.View(ctx, []Database{c.dbs[0], c.dbs[1]}, func(tx *Tx) error {
		for i, db := range c.dbs {
			saw[i] = tx.branchIn(db).(simSnapshot).rows
		}
		return nil
	})
	if err != nil {
		c.count("view failed")
		pending.Lost(nil)
		c.id = c.newClient()
		time.Sleep(200 * time.Millisecond) // an abandoned cut must not delay the commits of calm times
		return
	}
	c.count("view")
	for row := range simRows {
		if saw[0][row] != saw[1][row] && !c.hasLost(row) {
			c.fail("views are consistent", "a View has %d and %d in row %d", saw[0][row], saw[1][row], row)
		}
	}
	pending.Return(saw[0][q.row])
}

// TestSimulationWithViews runs the plans in last-resource mode, with Views instead of reads.
func TestSimulationWithViews(t *testing.T) {
	defer stabilizeScheduling()()
	counts, defaultRuns := map[string]int{}, uint64(40)
	if testing.Short() {
		defaultRuns = 10
	}
	for seed, runs := envInt("SIM_SEED", 1), envInt("SIM_RUNS", defaultRuns); runs > 0; seed++ {
		p := randomSimPlan(seed)
		if len(p.lastResource) < len(simServices) || len(p.replacements) > 0 {
			continue
		}
		for i, q := range p.requests {
			if q.kind == "read" {
				p.requests[i].kind = "view"
			}
		}
		r := runSim(t, p, slog.New(slog.DiscardHandler))
		require.Empty(t, r.rule, "seed %d: %s", seed, r.text)
		for what, n := range r.counts {
			counts[what] += n
		}
		runs--
	}
	t.Log(counts)
	for _, what := range []string{"view", "view failed", "committed"} {
		require.NotZero(t, counts[what], "no run has %s", what)
	}
}
