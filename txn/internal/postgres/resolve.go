package postgres

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"paxoscommit/txn/internal/rm"
)

// prepareRecord is what this service needs to find out later what became of a transaction that it found
// prepared.
type prepareRecord struct {
	xactID string // the number of the transaction
	at     WALPosition
	stored time.Time
	missed time.Time // when miss first saw that it is gone
}

// Resolver holds the proofs of one database, by the name of the transaction.
type Resolver struct {
	mu        sync.Mutex
	records   map[string]prepareRecord
	latest    WALPosition // where the database was when this service has last looked
	firstSeen time.Time   // when this service first looked
	lostAt    time.Time   // when this service last saw that the database had gone back
}

// recordRetention is how long proofs are kept, and how long a transaction may wait for its end after its
// database has gone back.
const recordRetention = time.Hour

// ObservePosition notes where the database is.
func (p *Resolver) ObservePosition(now WALPosition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.latest.mayHaveLost(now) {
		p.lostAt = time.Now()
	}
	if p.latest = now; p.firstSeen.IsZero() {
		p.firstSeen = time.Now()
	}
}

// mayHaveMissedFailover tells whether the database has failed over at some time, and this service
// had only just begun to watch it when it first missed a transaction.
func (p *Resolver) mayHaveMissedFailover(rec prepareRecord, now WALPosition) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Timeline > FirstTimeline && cmp.Or(rec.missed, time.Now()).Sub(p.firstSeen) < UnseenDelay
}

// mayHaveLostWrites tells whether the database may lack what was prepared in the last hour.
func (p *Resolver) mayHaveLostWrites(now WALPosition) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.lostAt) < recordRetention ||
		p.latest.Timeline != "" && p.latest.Timeline != now.Timeline
}

func (p *Resolver) record(gid string) prepareRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records[gid]
}

// store keeps a proof.
func (p *Resolver) store(gid string, rec prepareRecord) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n, k := range p.records {
		if time.Since(k.stored) > recordRetention {
			delete(p.records, n)
		}
	}
	if p.records == nil {
		p.records = map[string]prepareRecord{}
	}
	rec.stored = time.Now()
	p.records[gid] = rec
}

// ObservePrepared notes that a transaction was listed at a moment, which is therefore after its
// PREPARE. A sighting after a failover replaces the proof, because the transaction has survived
// that failover (mutant proof-stays-stale).
func (p *Resolver) ObservePrepared(gid, xactID string, now WALPosition) {
	if rec := p.record(gid); rec.at == (WALPosition{}) || rec.xactID != xactID || rec.at.mayHaveLost(now) {
		now.PrepareLSN, now.preparedAt = now.LSN, time.Now()
		p.store(gid, prepareRecord{xactID: xactID, at: now})
	}
}

// Resolve commits or rolls back a transaction that was prepared at the moment then. If the
// transaction is gone, finish works out why: another service has finished it, a failover has lost
// it, or a person has finished it by hand. For a commit:
//
//	this service knows                          xid status  result
//	that it was prepared on this timeline       aborted     errUndone
//	                                            other       nil
//	that the standby which took over had it     aborted     errUndone
//	                                            other       nil
//	that it was prepared before a failover      any         errFailover, after othersTime
//	only that there was a failover              none        errUnseen, after unseenTime
//	nothing, and it may have missed a failover  none        nil, after newcomerTime
//	nothing                                     none        nil
func (p *Resolver) Resolve(
	ctx context.Context, probe Probe, gid string, commit bool, preparedAt WALPosition,
) error {
	isGone, isDurable, err := probe.Resolve(ctx, gid, commit)
	if err == nil && isDurable {
		return nil
	}
	rec := p.record(gid)
	if rec.at == (WALPosition{}) && preparedAt != (WALPosition{}) { // a retry may come after the branch was dropped
		rec.at = preparedAt
		p.store(gid, rec)
	}
	if err != nil {
		return err
	}
	now, status, err := probe.Barrier(ctx, rec.xactID)
	if preparedAt == (WALPosition{}) || rec.at.Timeline != "" && !rec.at.mayHaveLost(now) {
		preparedAt = rec.at
	}
	switch {
	case err == nil && !commit && isGone && status == "committed":
		return rm.ErrHeuristicCommit
	case err != nil || !commit:
		return err
	case !isGone && preparedAt.mayHaveLost(now):
		return errors.New("it has failed over just now")
	case !isGone:
		return nil
	case preparedAt == (WALPosition{}) && p.mayHaveLostWrites(now):
		// Only the service that prepared the transaction can know whether it was lost. This service must
		// not report success in its place.
		return p.afterDelay(gid, rec, UnseenDelay, rm.ErrMaybeLostUnseen)
	case preparedAt == (WALPosition{}) && p.mayHaveMissedFailover(rec, now):
		// Those that know more go first (mutant newcomer-says-done).
		if p.afterDelay(gid, rec, NewClientDelay, nil) != nil {
			return rm.ErrFateUnknown
		}
	case preparedAt.mayHaveLost(now):
		// If the standby had the PREPARE, the xid is valid on the new timeline, and its status tells.
		has, err := probe.StandbyReceived(ctx, preparedAt)
		if err != nil {
			return err
		}
		if !has || !preparedAt.isOneFailoverBefore(now) {
			return p.afterDelay(gid, rec, OwnerDelay, rm.ErrMaybeLost)
		}
	}
	if status == "aborted" {
		return rm.ErrHeuristicRollback
	}
	return nil
}

// OwnerDelay is how long the service that prepared a transaction waits, when the transaction is
// gone, for another service to report that it has committed it.
const OwnerDelay = 3 * time.Second

// UnseenDelay is the same for a service that has never seen the transaction prepared.
const UnseenDelay = time.Minute

// NewClientDelay is the same for a service that has just started, and so knows of no failover. It
// exceeds unseenTime, because its "done" silences a service that does know of one.
const NewClientDelay = UnseenDelay + 15*time.Second

// afterDelay returns verdict once the transaction has been gone for patience, and until then an error
// that leads to a retry. It waits because after an ordinary failover the standby had the
// transaction, and another service may have committed it there.
func (p *Resolver) afterDelay(gid string, rec prepareRecord, delay time.Duration, verdict error) error {
	if rec.missed.IsZero() {
		rec.missed = time.Now()
		p.store(gid, rec)
	}
	if time.Since(rec.missed) < delay {
		return errors.New("it has failed over, and another service may have committed there")
	}
	return verdict
}

// Probe is a session of a PostgreSQL that can tell what became of a prepared transaction.
type Probe interface {
	// Resolve commits or rolls back. isSure is false if the transaction is not there, or if the
	// standbys may lack the effect.
	Resolve(ctx context.Context, gid string, commit bool) (isGone, isDurable bool, err error)
	Barrier(ctx context.Context, xactID string) (now WALPosition, status string, err error)
	// StandbyReceived tells whether a standby that has taken over had the PREPARE of a moment.
	StandbyReceived(ctx context.Context, m WALPosition) (bool, error)
}

// XactID returns the PostgreSQL transaction ID that was recorded for a branch, or "".
func (p *Resolver) XactID(gid string) string { return p.record(gid).xactID }
