package txn

import (
	"errors"
	"time"
)

// Stats are figures of a client since Open, for any metrics library.
type Stats struct {
	// What Commit has returned: nil, ErrAborted, an *UnknownError and a *LostError.
	Committed, Aborted, Unknown, Lost uint64
	// CommitTime is how long all these calls of Commit took together.
	CommitTime time.Duration
	// ByHand counts the branches that a person has finished with SQL, against the outcome. The log has
	// the ids. Some cases stay unnoticed, above all in MariaDB.
	ByHand uint64
	// Prepared is how many parts of transactions had been prepared for longer than Config.Grace when
	// this client last looked. Oldest is for how long the client has seen the oldest of them.
	// Client.Doubts lists them.
	Prepared int
	Oldest   time.Duration
	// Servers is the number of servers to which the client is connected.
	Servers int
}

// Stats returns the figures. It asks no database and no server, so it is quick.
func (c *Client) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	for _, names := range c.prepared {
		s.Prepared += len(names)
		for _, since := range names {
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

// note records, for Stats, what a database has held prepared for longer than Config.Grace.
func (c *Client) note(rm uint8, names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := map[string]time.Time{}
	for _, name := range names {
		if now[name] = c.prepared[rm][name]; now[name].IsZero() {
			now[name] = time.Now().Add(-c.config.Grace)
		}
	}
	c.prepared[rm] = now
}
