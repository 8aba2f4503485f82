package course

import (
	"slices"
	"sync"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/wire"
)

// maxSettle limits how long a request waits for the node to become idle. On a slow disk, the
// retries of blocked transactions could otherwise keep out the request that unblocks them.
const maxSettle = 10 * time.Second

// Ready reports whether the node can take a message now. Outcomes must not depend on how fast the
// input arrives: the second of two piped transfers would otherwise abort on the locks of the first.
//
// So each request waits until only a timer could advance the previous one, and a new transaction
// also waits until the earlier ones have ended or are reported as blocked. A request such as
// recover_proposer does not wait for that, because it is meant for a transaction that is stuck.
func (s *Session) Ready(l *wire.Line, h *wire.Head) bool {
	if s.acceptor != nil && isForAcceptor(h) {
		return s.acceptor.ready(l, h)
	}
	if s.config.Apart {
		return true // the messages that end a transaction are further on in the input
	}
	begins := slices.Contains([]string{"txn_begin", "paxos_commit_begin", "3pc_prepare"}, h.Type)
	return time.Now().After(s.settleBy) && (!begins || s.open == 0)
}

// keepOpen delays the next transaction, and the node's exit, until every participant has applied
// the outcome of t. If the timeouts of t pass first, it calls expired.
func (s *Session) keepOpen(t *txn, expired func()) {
	s.open++
	end := sync.OnceFunc(func() { s.open-- })
	timer := time.AfterFunc(2*t.faults.wait+time.Second, func() {
		s.config.Host.Do(func() {
			expired()
			end()
		})
	})
	changed := t.changed
	t.changed = func() {
		changed()
		if t.done == t.members {
			timer.Stop()
			end()
		}
	}
}

// reopenUndecided waits again for the transactions that a recovered acceptor may unblock. They
// continue only at their next retry, and hold their locks until then.
func (s *Session) reopenUndecided() {
	for _, p := range s.deployments {
		for _, t := range p.txns {
			if p.protocol.Name() == paxosCommit && t.outcome == core.NoValue {
				s.keepOpen(t, func() {})
			}
		}
	}
}

// idle is called when only a timer or a request can cause the next event.
func (s *Session) idle() {
	s.settleBy = time.Time{}
	s.flush()
}
