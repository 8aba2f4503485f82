package txn

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"
)

// In last-resource mode a client takes its IDs from an ID range: a row of the table source in the
// last resource, with a marker row in each other participant. source.go explains the tables.
//
// Invariant: no ID is taken from a range more than a minute after its row was written. So a last
// resource that is restored from a backup lacks the ranges of transactions that began more than a
// minute after the backup, and does not report those as aborted (mutant source-is-never-old).

const (
	maxSeq = 1<<seqBits - 1
	// A range is renewed in the background once this share of its lifetime or of its IDs is used.
	renewAhead = 5.0 / 6
)

// errRangeExists says that a database already has a range or marker row with this ID.
var errRangeExists = errors.New("the ID range exists already")

// source gives out this client's IDs for the transactions over one set of databases.
type source struct {
	turn   chan struct{} // held while an ID is taken; guards idRange and attempted
	isGone atomic.Bool   // the last resource does not know the range
	idRange
	attempted time.Time // when the latest background renewal began

	writing chan struct{} // held while a range is written, and until it is installed; guards next
	next    pendingRange
}

// idRange is a range that the last resource has recorded.
type idRange struct {
	id    int64
	seq   int64     // of the latest ID
	begun time.Time // no later than the write of its row
}

// pendingRange is a range whose rows are being written. It outlives a failed attempt, so that an
// outage of one database does not add a marker row to the others for each Begin (mutant
// range-redrawn-after-failure).
type pendingRange struct {
	id     int64
	drawn  time.Time
	marked core.Set // participants that have its marker row
}

func (c *serverless) sourceOf(members core.Set) *source {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sources[members] == nil {
		c.sources[members] = &source{turn: make(chan struct{}, 1), writing: make(chan struct{}, 1)}
	}
	return c.sources[members]
}

// acquire takes a lock that is a channel, unless ctx ends first.
func acquire(ctx context.Context, lock chan<- struct{}) error {
	select {
	case lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *serverless) rangeLifetime() time.Duration { return c.config.hour / 60 }

// take returns an unused ID. It waits for the databases only if the range has expired.
func (c *serverless) take(ctx context.Context, members core.Set) (core.TxID, error) {
	s := c.sourceOf(members)
	if id, ok := c.takeFromCurrent(s, members); ok {
		return id, nil
	}
	if err := acquire(ctx, s.writing); err != nil {
		return core.TxID{}, err
	}
	defer func() { <-s.writing }()
	if id, ok := c.takeFromCurrent(s, members); ok { // another goroutine has renewed it
		return id, nil
	}
	r, err := c.writeRange(ctx, &s.next, members)
	if err != nil {
		return core.TxID{}, err
	}
	r.seq = 1
	s.install(r)
	return txOf(r.id, r.seq), nil
}

// takeFromCurrent returns false if the current range is expired, used up or gone.
func (c *serverless) takeFromCurrent(s *source, members core.Set) (core.TxID, bool) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	age, lifetime := time.Since(s.begun), c.rangeLifetime()
	if s.seq == maxSeq || s.isGone.Load() || age > lifetime {
		return core.TxID{}, false
	}
	s.seq++
	used := max(float64(age)/float64(lifetime), float64(s.seq)/maxSeq)
	if used > renewAhead && time.Since(s.attempted) > lifetime/60 {
		s.attempted = time.Now()
		c.renewInBackground(s, members)
	}
	return txOf(s.id, s.seq), true
}

func (s *source) install(r idRange) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	s.idRange = r
	s.isGone.Store(false)
}

// renewInBackground replaces the range unless that is under way. After a failure the current range
// serves until it expires, and then Begin reports the error.
func (c *serverless) renewInBackground(s *source, members core.Set) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasEnded() {
		return
	}
	select {
	case s.writing <- struct{}{}:
	default:
		return
	}
	c.running.Go(func() {
		defer func() { <-s.writing }()
		ctx, cancel := context.WithTimeout(c.run, c.config.AnswerTime)
		defer cancel()
		if r, err := c.writeRange(ctx, &s.next, members); err == nil {
			s.install(r)
		}
	})
}

// giveBack has nothing to do: these IDs may have gaps.
func (c *serverless) giveBack(core.TxID) {}

func (c *serverless) leaveOpen(core.TxID) bool { return false }

// writeRange records a new range. The ID is random, because a database that is restored from a
// backup would repeat the values of a counter.
//
// A row that exists already is never adopted. It belongs to another client, or to an earlier
// attempt whose answer was lost, and then its minute began with that attempt (mutant
// range-adopted).
func (c *serverless) writeRange(
	ctx context.Context, p *pendingRange, members core.Set,
) (r idRange, err error) {
	for range 2 {
		// Marker rows without a range are deleted after a day, so a pending ID must not get that old.
		if p.id == 0 || time.Since(p.drawn) > c.config.hour {
			id := (serverlessMark + int64(c.config.random(serverlessMark))) >> seqBits
			*p = pendingRange{id: id, drawn: time.Now()}
		}
		r, err = c.writeRows(ctx, p, members)
		isTaken := errors.Is(err, errRangeExists)
		if err == nil || isTaken {
			*p = pendingRange{}
		}
		if !isTaken {
			break
		}
	}
	return r, err
}

// writeRows writes the missing marker rows first, because a range without them is never deleted.
func (c *serverless) writeRows(
	ctx context.Context, p *pendingRange, members core.Set,
) (idRange, error) {
	decider := lastresource.Decider(members).ID
	var marked atomic.Uint64
	err := each(members.Without(decider)&^p.marked, func(rm uint8) error {
		err := c.writeRow(ctx, rm, -p.id, core.SetOf(decider))
		if err == nil {
			marked.Or(uint64(core.SetOf(rm)))
		}
		return err
	})
	if p.marked |= core.Set(marked.Load()); err != nil {
		return idRange{}, err
	}
	r := idRange{id: p.id, begun: time.Now()}
	return r, c.writeRow(ctx, decider, p.id, members.Without(decider))
}

func (c *serverless) writeRow(ctx context.Context, rm uint8, id int64, others core.Set) error {
	row := sourceRow{id: id, cluster: c.config.Cluster}
	c.mu.Lock()
	for ; others != 0; others &= others - 1 {
		row.members += fmt.Sprintf("%d=%s ", others.First(), c.bitsOf(others.First()))
	}
	c.mu.Unlock()
	if err := c.databases[rm].addSource(ctx, row); err != nil {
		return fmt.Errorf("database %d: %w", rm, err)
	}
	return nil
}
