package txn

import (
	"cmp"
	"errors"
	"time"
)

// Stats are figures of a client since Open, for any metrics library.
type Stats struct {
	// What Commit has returned: nil, ErrAborted, an *UnknownError and a *LostError.
	Committed, Aborted, Unknown, Lost uint64
	// CommitTime is how long all these calls of Commit took together.
	CommitTime time.Duration
	// ByHand counts heuristic outcomes: branches that an operator has certainly resolved against the
	// outcome, with SQL. The log has the ids. Some cases stay unnoticed, above all in MariaDB.
	ByHand uint64
	// MaybeLost counts heuristic hazards: branches of committed transactions that a failover or a
	// restore may have lost. Only the data can tell. Like ByHand it includes the transactions that
	// this client has recovered, while Lost counts its own calls of Commit in either case.
	MaybeLost uint64
	// Prepared is how many parts of transactions had been prepared for longer than Config.Grace when
	// this client last looked. Oldest is for how long the client has seen the oldest of them.
	// Client.Doubts lists them.
	Prepared int
	Oldest   time.Duration
	// Servers is the number of servers to which the client is connected.
	Servers int

	databases *[]DatabaseStats // a pointer, so that Stats stays comparable
}

// DatabaseStats is the state of recovery in one database.
type DatabaseStats struct {
	Number int
	// LastScan is when a recovery scan last succeeded, or zero if none has. Scans run four or five
	// times in each Config.Grace. While they fail, Stats.Prepared may be too low.
	LastScan time.Time
	// Err is why the statements of recovery fail, or why the latest scan has. Otherwise it is nil.
	Err error
}

// Databases returns the state of recovery in each database, in the order of their numbers.
func (s Stats) Databases() []DatabaseStats {
	if s.databases == nil {
		return nil
	}
	return *s.databases
}

// Stats returns the figures. It asks no database and no server, so it is quick.
func (c *Client) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.databases = new([]DatabaseStats)
	for _, rm := range c.numbers() {
		r := c.recovery[rm]
		*s.databases = append(*s.databases,
			DatabaseStats{int(rm), r.lastScan, cmp.Or(r.checkErr, r.scanErr, c.away[rm])})
		s.Prepared += len(r.inDoubt)
		for _, since := range r.inDoubt {
			s.Oldest = max(s.Oldest, time.Since(since))
		}
	}
	if way, ok := c.way.(*served); ok {
		for i := range way.peers {
			if way.peers[i].Up() {
				s.Servers++
			}
		}
	}
	return s
}

// count adds a result of Commit to the figures.
func (c *Client) count(err error, begun time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var unknown *UnknownError
	var lost *LostError
	switch {
	case err == nil:
		c.stats.Committed++
	case errors.Is(err, ErrAborted):
		c.stats.Aborted++
	case errors.As(err, &unknown):
		c.stats.Unknown++
	case errors.As(err, &lost):
		c.stats.Lost++
	default: // Commit was called on a transaction that was over
		return
	}
	c.stats.CommitTime += time.Since(begun)
}

// noteInDoubt records what a database has held prepared for longer than Config.Grace.
func (c *Client) noteInDoubt(rm uint8, names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r, now := c.recovery[rm], map[string]time.Time{}
	for _, name := range names {
		if now[name] = r.inDoubt[name]; now[name].IsZero() {
			now[name] = time.Now().Add(-c.config.Grace)
		}
	}
	r.inDoubt = now
}

// noteScan records how a recovery scan ended.
func (c *Client) noteScan(rm uint8, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.recovery[rm]
	if r.scanErr = err; err == nil {
		r.lastScan = time.Now()
	}
}
