package txn

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/audit/audittest"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
)

// simReceipts is what a simDB needs for Config.Receipts.
type simReceipts struct {
	tables     audittest.Tables
	stamped    map[string]audit.Receipt // all that were ever inserted, by transaction
	skew       time.Duration
	hidden     *simPrepared // from the audit, as after a false XA COMMIT in MariaDB
	auditLock  *simSession
	auditDelay atomic.Int64     // of each request of an audit
	onLoss     func(audit.Loss) // is called for each new row, without mu
}

// clock needs mu.
func (d *simDB) clock() int64 { return time.Now().Add(d.skew).UnixMicro() }

func (t *simTx) Carry(r audit.Receipt) { t.receipt = &r }

func (t *simTx) insertReceipt(s *simSession) {
	if t.receipt == nil {
		return
	}
	d, r := t.p.simDB, *t.receipt
	d.mu.Lock()
	defer d.mu.Unlock()
	r.At = d.clock()
	s.receipts, d.stamped[r.Tx] = []audit.Receipt{r}, r
}

// auditPool is a simPool that is an audit.Store.
type auditPool struct {
	*simPool
	pauseUntil time.Duration // until then an audit sometimes pauses between two requests
}

func (p auditPool) manager() rm.Manager { return p }

func (p auditPool) PeekReceipts(ctx context.Context, tx string) (_, _ []audit.Group, _ error) {
	tables, err := lockedRequest(ctx, p.simPool, func() audittest.Tables { return p.tables })
	committed, lost := tables.Peek(tx)
	return committed, lost, err
}

func (p auditPool) OpenAudit(
	ctx context.Context, _ string, timeout time.Duration,
) (audit.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := p.h.DialContext(ctx, "tcp", p.host()+":1")
	if err != nil {
		return nil, err
	}
	return audittest.NewSession(auditConn{p, conn, timeout}), nil
}

// auditConn is an audittest.Conn.
type auditConn struct {
	p       auditPool
	conn    net.Conn
	timeout time.Duration
}

func (c auditConn) Close() { c.conn.Close() }

// send calls f with the database's mutex held.
func (c auditConn) send(ctx context.Context, f func(*simDB, *simSession) error) error {
	d := c.p.simDB
	if d.w.Since() < c.p.pauseUntil && c.p.h.Random(200) == 0 {
		sleep(ctx, c.p.h.Random(3*time.Second))
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if delay := d.auditDelay.Load(); delay > 0 {
		sleep(ctx, time.Duration(delay))
	}
	failed, err := request(ctx, d, c.conn, func(s *simSession) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		return f(d, s)
	})
	if err != nil {
		c.Close()
	}
	return cmp.Or(err, failed)
}

func (c auditConn) Read(ctx context.Context, _ string) (audittest.Snapshot, error) {
	var v audittest.Snapshot // the response may come after this call has returned
	err := c.send(ctx, func(d *simDB, _ *simSession) error {
		v.Tables, v.Now = d.tables, d.clock()
		for _, name := range slices.Sorted(maps.Keys(d.prepared)) {
			b := d.prepared[name]
			if b != d.hidden {
				v.Prepared = append(v.Prepared, name)
			} else {
				v.Dirty = b.receipts
			}
			v.Uncommitted = append(v.Uncommitted, b.receipts...)
		}
		return nil
	})
	if err != nil {
		return audittest.Snapshot{}, err
	}
	return v, nil
}

func (c auditConn) Begin(ctx context.Context) error {
	return c.send(ctx, func(d *simDB, s *simSession) error {
		if d.auditLock != nil && !d.auditLock.ended {
			return audit.ErrBusy
		}
		d.auditLock = s
		return nil
	})
}

func (c auditConn) Commit(ctx context.Context, change func(*audittest.Tables)) error {
	return c.send(ctx, func(d *simDB, _ *simSession) error {
		known := d.tables.Lost
		d.write(simRecord{}, nil)
		change(&d.tables)
		lost := d.tables.Lost
		d.mu.Unlock()
		for _, l := range lost {
			if !slices.Contains(known, l) {
				d.onLoss(l)
			}
		}
		isReplicated := d.replicate(d.cancelDelay())
		d.mu.Lock()
		d.auditLock = nil
		if !isReplicated {
			return postgres.ErrStandbyUnavailable
		}
		return nil
	})
}

func (c auditConn) Rollback(ctx context.Context) {
	_ = c.send(ctx, func(d *simDB, _ *simSession) error { // a closed connection rolls back too
		d.auditLock = nil
		return nil
	})
}
