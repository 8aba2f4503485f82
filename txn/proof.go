package txn

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// proof is what this service needs to find out later what became of a transaction that it found
// prepared.
type proof struct {
	xid    string // the number of the transaction
	at     moment
	noted  time.Time
	missed time.Time // when miss first saw that it is gone
}

// proofs holds the proofs of one database, by the name of the transaction.
type proofs struct {
	mu     sync.Mutex
	all    map[string]proof
	latest moment    // where the database was when this service has last looked
	first  time.Time // when this service first looked
	back   time.Time // when this service last saw that the database had gone back
}

// proofTime is how long proofs are kept, and how long a transaction may wait for its end after its
// database has gone back.
const proofTime = time.Hour

// saw notes where the database is.
func (p *proofs) saw(now moment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.latest.wentBack(now) {
		p.back = time.Now()
	}
	if p.latest = now; p.first.IsZero() {
		p.first = time.Now()
	}
}

// mayHaveMissedFailover tells whether the database has failed over at some time, and this service
// has only just begun to watch it.
func (p *proofs) mayHaveMissedFailover(now moment) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.timeline > firstTimeline && time.Since(p.first) < unseenTime
}

// hasGoneBack tells whether the database may lack what was prepared in the last hour.
func (p *proofs) hasGoneBack(now moment) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.back) < proofTime ||
		p.latest.timeline != "" && p.latest.timeline != now.timeline
}

func (p *proofs) of(name string) proof {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.all[name]
}

// note keeps a proof.
func (p *proofs) note(name string, known proof) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n, k := range p.all {
		if time.Since(k.noted) > proofTime {
			delete(p.all, n)
		}
	}
	if p.all == nil {
		p.all = map[string]proof{}
	}
	known.noted = time.Now()
	p.all[name] = known
}

// sawPrepared notes that a transaction was listed at a moment, which is therefore after its
// PREPARE. A sighting after a failover replaces the proof, because the transaction has survived
// that failover (mutant proof-stays-stale).
func (p *proofs) sawPrepared(name, xid string, now moment) {
	if known := p.of(name); known.at == (moment{}) || known.xid != xid || known.at.wentBack(now) {
		now.prepared, now.since = now.position, time.Now()
		p.note(name, proof{xid: xid, at: now})
	}
}

// finish commits or rolls back a transaction that was prepared at the moment then. If the
// transaction is gone, finish works out why: another service has finished it, a failover has lost
// it, or a person has finished it by hand.
func (p *proofs) finish(
	ctx context.Context, w witness, name string, commit bool, then moment,
) error {
	isGone, isSure, err := w.finish(ctx, name, commit)
	if err == nil && isSure {
		return nil
	}
	known := p.of(name)
	if known.at == (moment{}) && then != (moment{}) { // a retry may come after the branch was dropped
		known.at = then
		p.note(name, known)
	}
	if err != nil {
		return err
	}
	now, status, err := w.confirm(ctx, known.xid)
	if then == (moment{}) || known.at.timeline != "" && !known.at.wentBack(now) {
		then = known.at
	}
	switch {
	case err == nil && !commit && isGone && status == "committed":
		return errDone
	case err != nil || !commit:
		return err
	case !isGone && then.wentBack(now):
		return errors.New("it has failed over just now")
	case !isGone:
		return nil
	case then == (moment{}) && p.hasGoneBack(now):
		// Only the service that prepared the transaction can know whether it was lost. This service must
		// not report success in its place.
		return p.miss(name, known, unseenTime, errUnseen)
	case then == (moment{}) && p.mayHaveMissedFailover(now):
		// The same, but no failover is known, so there is no alarm (mutant newcomer-says-done).
		return p.miss(name, known, newcomerTime, nil)
	case then.wentBack(now):
		// If the standby had the PREPARE, an earlier COMMIT PREPARED has succeeded, and only its answer
		// was lost with the old primary.
		if has, err := w.had(ctx, then); has && then.isNext(now) || err != nil {
			return err
		}
		return p.miss(name, known, othersTime, errFailover)
	case status == "aborted":
		return errUndone
	}
	return nil
}

// othersTime is how long the service that prepared a transaction waits, when the transaction is
// gone, for another service to report that it has committed it.
const othersTime = 3 * time.Second

// unseenTime is the same for a service that has never seen the transaction prepared.
const unseenTime = time.Minute

// newcomerTime is how long a service that has just started lets the one that prepared a transaction
// go first.
const newcomerTime = 10 * time.Second

// errUnseen is errFailover from such a service.
var errUnseen = fmt.Errorf("%w (this service has never seen the branch)", errFailover)

// miss returns verdict once the transaction has been gone for patience, and until then an error
// that leads to a retry. It waits because after an ordinary failover the standby had the
// transaction, and another service may have committed it there.
func (p *proofs) miss(name string, known proof, patience time.Duration, verdict error) error {
	if known.missed.IsZero() {
		known.missed = time.Now()
		p.note(name, known)
	}
	if time.Since(known.missed) < patience {
		return errors.New("it has failed over, and another service may have committed there")
	}
	return verdict
}
