package txn

import (
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// maxServerWait is how long a commit that connected servers do not decide can postpone recovery.
// They may be deciding all others (mutant recovery-postponed-forever). A server whose disk stalls
// exits after half of this time.
const maxServerWait = 2 * time.Minute

// serverWait measures how slow the servers are, by this client's own commits. Other clients' live
// branches stay prepared for as long: see scanner.postpone.
type serverWait struct {
	longest   time.Duration
	longestAt time.Time
	cutOffAt  time.Time // when a commit last waited without a connected majority
}

// recent returns the longest wait of the last few seconds.
func (w *serverWait) recent() time.Duration {
	if time.Since(w.longestAt) > baseGrace {
		return 0
	}
	return w.longest
}

// observe records that a commit is still waiting. Time without a majority does not count toward
// maxServerWait, or the overload would follow every long outage.
func (w *serverWait) observe(wait time.Duration, hasMajority bool) {
	if !hasMajority {
		w.cutOffAt = time.Now()
	}
	whileConnected := min(wait, time.Since(w.cutOffAt))
	if whileConnected < maxServerWait && wait >= w.recent() {
		w.longest, w.longestAt = wait, time.Now()
	}
}

// noteRetry observes the wait of a commit of this client, if it waits for nothing but the servers.
// An old session does not count, because its transactions may never be decided.
func (p *paxosMode) noteRetry(tx core.TxID) {
	t := p.d.txs[tx]
	if t == nil || link.RangeOf(tx) != p.session.idRange {
		return
	}
	if t.outcome != core.NoValue || t.preparing != 0 || t.abortCause != nil {
		return
	}
	if t.firstRetry.IsZero() {
		t.firstRetry = time.Now()
	}
	p.d.serverWait.observe(time.Since(t.firstRetry), p.connectedServers() >= p.layout.Majority())
}
