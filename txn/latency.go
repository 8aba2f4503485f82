package txn

import (
	"sync"
	"time"
)

const (
	// latencyFactor is a timeout as a multiple of the slowest recent operation. A branch stays
	// prepared for up to three writes: another participant's prepare, the decision, and its commit.
	latencyFactor = 3

	// maxTimeout is where growth ends. A longer write of an ID range would outlast the range (T7).
	maxTimeout = time.Minute

	// maxSilentTimeout is where growth by expiries ends. Only a timeout replaces a connection to a
	// dead host, so a longer one would prolong a failover (mutant timeout-grows-for-dead-host).
	maxSilentTimeout = 15 * time.Second

	// latencyPeriod is the pause between two calls of latency.startPeriod. It is short, because a
	// crash often follows a stall, and its locks last as long as the recovery delay (mutant
	// latency-outlasts-stall). A probe keeps the estimate of a database that stays slow.
	latencyPeriod = 5 * time.Second
)

// latency remembers the slowest operations of one database, in this period and the previous one.
// The zero value is a fast database.
type latency struct {
	mu         sync.Mutex
	completed  peak
	writes     peak // a part of completed
	expired    peak
	lastExpiry time.Time
}

type peak struct{ previous, current time.Duration }

func (p *peak) add(d time.Duration) { p.current = max(p.current, d) }

// allowance is in whole seconds, so that the log can count repeats of an error.
func (p *peak) allowance() time.Duration {
	return min(latencyFactor*max(p.previous, p.current), maxTimeout).Truncate(time.Second)
}

// noteSuccess counts only the time since the latest timeout. Until then the operation may have
// waited for a recovery connection that led to a dead host.
func (l *latency) noteSuccess(took time.Duration, isWrite bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	took = min(took, time.Since(l.lastExpiry))
	l.completed.add(took)
	if isWrite {
		l.writes.add(took)
	}
}

func (l *latency) noteTimeout(limit time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastExpiry = time.Now()
	l.expired.add(limit)
}

// allowance returns the time that the next operation should get.
func (l *latency) allowance() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(l.completed.allowance(), min(l.expired.allowance(), maxSilentTimeout))
}

// respondsSlowly reports whether a recent success was slow. It ignores timeouts.
func (l *latency) respondsSlowly() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.completed.allowance() > baseAnswerTime
}

// writeAllowance counts only completed writes, so a dead host does not raise it.
func (l *latency) writeAllowance() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes.allowance()
}

// needsProbe reports whether the next period would forget that the database was slow, although
// that may only be for lack of writes.
func (l *latency) needsProbe() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	isFading := func(p peak) bool { return p.allowance() > baseGrace && p.current < p.previous/2 }
	return isFading(l.expired) || isFading(l.writes)
}

func (l *latency) startPeriod() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range []*peak{&l.completed, &l.writes, &l.expired} {
		*p = peak{previous: p.current}
	}
}
