package txn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/postgres"
)

// simLog is what a database has written, and how much of it others have. A PostgreSQL has a standby
// that it waits for, until something cuts the wait. Then it answers all the same, with a warning.
type simLog struct {
	log      []simRecord
	standby  int // so many records are there too
	line     int // timeline: how often another server has taken over
	replayed int // how many records that one had, unless it has been started again
	alive    context.Context

	isOld    bool                // an older copy has taken over once
	lost     map[int]bool        // rows that may have missed a transaction since then
	reopened map[string]bool     // transactions whose end it has lost, by name
	from     map[string]*simPool // which service has prepared a transaction, by its id
}

// simRecord says that something was prepared, or has ended, or was committed at once.
type simRecord struct {
	name  string // "" if it was committed at once
	held  *simHeld
	isEnd bool
	old   map[int]int // what the rows were before
}

// write changes rows. Callers hold mu.
func (d *simDB) write(r simRecord, rows map[int]int) {
	r.old = map[int]int{}
	for row := range rows {
		r.old[row] = d.rows[row]
	}
	maps.Copy(d.rows, rows)
	d.log = append(d.log, r)
}

func (d *simDB) standbyName() string { return d.host() + "-standby" }

// replicate waits until the standby has all that was written, or patience ends, and tells which.
func (d *simDB) replicate(patience time.Duration) bool {
	for end := time.Now().Add(patience); ; {
		d.mu.Lock()
		away, alive := d.w.Stopped(d.host(), d.standbyName()), d.alive
		if away <= 0 {
			d.standby = len(d.log)
		}
		d.mu.Unlock()
		left := time.Until(end)
		if away <= 0 || left <= 0 {
			return away <= 0
		}
		select {
		case <-time.After(min(away, left)):
		case <-alive.Done():
			return false
		}
	}
}

// impatience is the time after which a statement_timeout or a person cuts the wait for a standby.
func (d *simDB) impatience() time.Duration { return d.w.Random(d.host()+" waits", 2*time.Second) }

// now tells where the log is.
func (d *simDB) now() postgres.WALPosition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return postgres.WALPosition{Timeline: fmt.Sprintf("%08X", 1+d.line), LSN: int64(len(d.log))}
}

// comeBack begins a life of the database. After a crash it may be another server: the standby, or a
// copy that is older than what was answered.
func (d *simDB) comeBack(ctx context.Context, h *simtime.Host) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.alive, d.replayed = ctx, 0
	if h.Life == 1 {
		d.reopened = map[string]bool{}
		return
	}
	switch choice := h.Random(4); {
	case choice == 0 && !d.maria:
		d.takeOver(d.standby)
	case choice < 2:
		d.isOld = true
		d.takeOver(d.old(h))
	}
	d.locks = map[int]*simSession{}
	for _, held := range d.held {
		held.by = nil
		for row := range held.locks {
			d.locks[row] = &simSession{}
		}
	}
}

// old returns how many records an older copy has. It lacks only what services can notice: not a
// whole transaction, and nothing prepared in MariaDB, which has no timelines. Callers hold mu.
func (d *simDB) old(h *simtime.Host) int {
	open := maps.Clone(d.reopened) // two older copies must not lose a whole transaction either
	for n := len(d.log); n > 0; n-- {
		r := &d.log[n-1]
		if r.name == "" || !r.isEnd && (d.maria || open[r.name]) || h.Random(8) == 0 {
			return n
		}
		open[r.name] = r.isEnd
	}
	return 0
}

// takeOver goes on with the first n records. Callers hold mu.
func (d *simDB) takeOver(n int) {
	for i, r := range slices.Backward(d.log) {
		if i < n {
			break
		}
		maps.Copy(d.rows, r.old)
		switch {
		case r.name == "":
		case r.isEnd:
			d.held[r.name], d.used[r.name], d.reopened[r.name] = r.held, "prepared", true
		default:
			delete(d.held, r.name)
			d.used[r.name] = "rolled back"
			if i < d.standby { // it was answered
				d.used[r.name] = "lost"
				for row := range r.held.writes {
					d.lost[row] = true
				}
			}
		}
	}
	d.log, d.standby, d.replayed = d.log[:n], n, n
	d.line++
}
