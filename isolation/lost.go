package isolation

import (
	"context"
	"math"
	"slices"
	"time"

	"paxoscommit/checker/history"
	"paxoscommit/checker/mc"
)

// readCaughtUp returns the values of all keys, once a replica would show every earlier commit. For
// that it writes a marker to each shared key, and awaits them for at most progressTimeout.
// Otherwise the last commits would seem lost (mutant isolation-lag-is-loss). Each key may be on
// another shard, with a lag of its own (mutant isolation-awaits-one-key).
//
// A marker may be lost, so it is written again whenever the wait has doubled. Only the latest one
// ends the wait, because a marker that no read returns would seem lost too.
func (r *run) readCaughtUp(ctx context.Context) ([]int64, error) {
	markers := slices.Repeat([]int64{math.MaxInt64}, keys)
	var rewriteAt time.Duration
	for start := time.Now(); time.Since(start) <= progressTimeout; backOff(start) {
		values, err := r.readAll(ctx)
		if err != nil {
			return nil, err
		}
		var steps []step
		for key, marker := range markers {
			if values[key] < marker {
				steps = append(steps, step{key: key}, step{key: key, write: true})
			}
		}
		if steps == nil {
			break
		}
		if time.Since(start) < rewriteAt {
			continue
		}
		t, err := r.runTxn(ctx, steps, false)
		if err != nil {
			return nil, err
		}
		for _, s := range t.statements {
			if s.write && t.outcome == history.OK {
				markers[s.key], rewriteAt = s.value, 2*time.Since(start)
			}
		}
	}
	return r.readAll(ctx) // A second reader, because one that misses a write may just be stale.
}

// readAll returns the values of all keys, from a transaction that has committed.
func (r *run) readAll(ctx context.Context) ([]int64, error) {
	steps := make([]step, keys+r.Clients)
	for key := range steps {
		steps[key].key = key
	}
	for {
		t, err := r.runTxn(ctx, steps, false)
		if err != nil {
			return nil, err
		}
		if t.outcome == history.OK {
			values := make([]int64, len(steps))
			for key := range values {
				values[key] = t.statements[1+key].value // The first statement is BEGIN.
			}
			return values, nil
		}
	}
}

// backOff pauses for a fraction of the time that the caller has already waited.
func backOff(start time.Time) { time.Sleep(time.Millisecond + time.Since(start)/50) }

// finalReport is report, but also finds a commit that is lost among stale reads. The checker cannot
// tell the two apart, because a client overwrites what it has missed. But no client does that to
// its own key, so such a write is lost if it stays invisible for progressTimeout (mutant
// isolation-lag-hides-loss).
func (r *run) finalReport(ctx context.Context) (*Report, error) {
	report, err := r.report(-1)
	if err != nil || report.Verdict(ReadUncommitted) == mc.Violated || r.findUnseenCommit() < 0 {
		return report, err
	}
	start := time.Now()
	for r.findUnseenCommit() >= 0 && time.Since(start) < progressTimeout {
		backOff(start)
		if _, err := r.readCaughtUp(ctx); err != nil {
			return nil, err
		}
	}
	return r.report(r.findUnseenCommit())
}

// findUnseenCommit returns the index of a committed transaction that wrote its client's key,
// although no read has returned a newer value than the one that it replaced. Otherwise it returns
// -1.
func (r *run) findUnseenCommit() int {
	newest := map[int]int64{} // By key.
	for _, t := range r.txns {
		for _, s := range t.statements {
			if !s.write && s.err == nil {
				newest[s.key] = max(newest[s.key], s.value)
			}
		}
	}
	return slices.IndexFunc(r.txns, func(t *txn) bool {
		at := slices.IndexFunc(t.statements, func(s statement) bool { return s.write && s.key >= keys })
		return t.outcome == history.OK && at > 0 &&
			newest[t.statements[at].key] == t.statements[at-1].value // The read precedes the write.
	})
}
