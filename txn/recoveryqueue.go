package txn

import "time"

// Invariant: a database runs no more jobs for the branches of other services than it has recovery
// connections. Begin, Outcome and the scan share these, and therefore wait for one job at most. A
// job's timeout starts when it leaves the queue. Otherwise 500 orphaned transactions block Begin
// for seconds, and jobs expire in mid-statement (mutant recovery-unbounded).

// pgxRecoveryConns is the size of the pool that a client opens beside a pgxpool.Pool.
const pgxRecoveryConns = 2

func recoveryConns(db Database) int {
	if _, ok := db.(*Postgres); ok {
		return pgxRecoveryConns
	}
	return 1
}

// recoveryState is what a client knows about recovery in one database. Client.mu guards it.
type recoveryState struct {
	queue   []*job // Client.busy allows one for each branch
	workers int

	lastScan time.Time
	scanErr  error                // of the latest scan
	checkErr error                // of the latest run of checkRecovery
	inDoubt  map[string]time.Time // by XID: since when it is known to be prepared
}

// enqueue adds a job for the branch of another service. The caller holds Client.mu.
func (c *Client) enqueue(j *job) {
	r := c.recovery[j.m.To.ID]
	r.queue = append(r.queue, j)
	if r.workers == recoveryConns(j.db) {
		return
	}
	r.workers++
	c.running.Go(func() {
		for j := c.dequeue(r); j != nil; j = c.dequeue(r) {
			for j != nil {
				j = c.work(j)
			}
		}
	})
}

// dequeue returns the next job, or nil. A client that is closing leaves its queue to the others.
func (c *Client) dequeue(r *recoveryState) *job {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(r.queue) > 0 {
		j := r.queue[0]
		r.queue = r.queue[1:]
		if !c.closed && !c.hasEnded() {
			return j
		}
		delete(c.busy, branchID{j.m.Tx, j.m.To.ID})
		c.dropIfOver(j.m.Tx)
	}
	r.queue = nil
	r.workers--
	return nil
}

// isRecovering reports whether any database has a recovery job.
func (c *Client) isRecovering() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.recovery {
		if r.workers > 0 {
			return true
		}
	}
	return false
}
