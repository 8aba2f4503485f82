package txn

import "paxoscommit/txn/internal/rm"

// recoveryQueue holds the recovery operations that wait for one database. dispatcher.mu guards it.
//
// Invariant T17: a database runs no more recovery operations than it has recovery connections.
// Begin, Outcome and the scan share those connections, and therefore wait for one operation at
// most. An operation's timeout starts when it leaves the queue. Otherwise 500 orphaned transactions
// block Begin for seconds, and operations expire in mid-statement (mutant recovery-unbounded).
type recoveryQueue struct {
	waiting []*operation // dispatcher.busy allows one for each branch
	workers int
}

func recoveryConns(db rm.Manager) int {
	if r, ok := db.(rm.ConcurrentRecoverer); ok {
		return r.RecoveryConns()
	}
	return 1
}

// enqueue adds a recovery operation. The caller holds mu.
func (d *dispatcher) enqueue(op *operation) {
	q := d.queues[op.request.To.ID]
	q.waiting = append(q.waiting, op)
	if q.workers == recoveryConns(op.db) {
		return
	}
	q.workers++
	d.running.Go(func() {
		for op := d.dequeue(q); op != nil; op = d.dequeue(q) {
			for op != nil {
				op = d.run(op)
			}
		}
	})
}

// dequeue returns the next operation, or nil. A client that is closing leaves the queued work to
// other clients.
func (d *dispatcher) dequeue(q *recoveryQueue) *operation {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(q.waiting) > 0 {
		op := q.waiting[0]
		q.waiting = q.waiting[1:]
		if !d.draining && !d.isStopped() {
			return op
		}
		delete(d.busy, branchID{op.request.Tx, op.request.To.ID})
		d.dropIfComplete(op.request.Tx)
	}
	q.waiting = nil
	q.workers--
	return nil
}

// isRecovering reports whether any database has a recovery operation.
func (d *dispatcher) isRecovering() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, q := range d.queues {
		if q.workers > 0 {
			return true
		}
	}
	return false
}
