package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/simtime"
)

// The callers of TestAuditSimulation use Do, and follow the advice for its results
// (docs/transactions/guarantees.md#errors). The methods of auditCluster need its lock.

// errRetried is the result of an attempt that was not the last.
var errRetried = errors.New("Do has retried it")

// drawParticipants returns no reader in MariaDB, where that counts as a writer.
func (s *auditService) drawParticipants() (writers, readers core.Set) {
	writers = core.FullSet(len(s.dbs))
	d := s.dbs[s.intN(len(s.dbs))]
	if s.intN(6) < 2*len(s.dbs)-3 {
		writers = writers.Without(uint8(d.n))
		if !d.maria && s.intN(2) == 0 {
			readers = core.SetOf(uint8(d.n))
		}
	}
	return writers, readers
}

// transact calls Do once. Each attempt writes a row of its own.
func (s *auditService) transact(ctx context.Context) {
	writers, readers := s.drawParticipants()
	dbs := databasesOf(s.client, writers|readers)
	var attempt *auditTx
	var latest *Tx
	err := s.client.Do(ctx, dbs, func(tx *Tx) (err error) {
		s.report(attempt, latest, errRetried)
		latest = tx
		attempt, err = s.work(ctx, tx, writers)
		switch n := s.intN(10); {
		case err != nil:
		case n == 0:
			err = errGaveUp
		case n == 1:
			err = tx.branchIn(dbs[s.intN(len(dbs))]).(*simTx).readStale(ctx)
		case n == 2 && (!attempt.hasReceipts || s.intN(8) == 0):
			s.interruptCommit(tx.participants)
		}
		return err
	})
	s.report(attempt, latest, err)

	var unknown *UnknownError
	mayResubmit := s.client.config.hasReceipts() || s.servers != nil || !s.hasRestores()
	if errors.As(err, &unknown) && unknown.ID != "" && mayResubmit {
		s.askBeforeResubmitting(context.WithoutCancel(ctx), attempt)
	}
}

// report records what the caller has learned about an attempt, if there was one.
func (s *auditService) report(attempt *auditTx, tx *Tx, result error) {
	if attempt == nil {
		return
	}
	s.locked(func() {
		attempt.result, attempt.hasResult = result, true
		if attempt.hasFailed() && tx.branches[lastResourceOf(tx.participants)].mayHaveDecided.Load() {
			s.counts["abort confirmed after an unanswered decision"]++
		}
	})
}

func (s *auditService) askBeforeResubmitting(ctx context.Context, attempt *auditTx) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if errors.Is(s.client.Outcome(ctx, attempt.id), ErrAborted) {
		s.locked(func() {
			attempt.mayResubmit = true
			s.counts["resubmission allowed"]++
		})
	}
}

// interruptCommit cuts this service off from the last database, just before or after the commit
// point. Its replica is in the same zone, and is then promoted. Independent faults hardly ever
// coincide like that.
func (s *auditService) interruptCommit(participants core.Set) {
	first, last := s.dbs[participants.First()-1], s.dbs[lastResourceOf(participants)-1]
	events := []string{"prepared " + first.host(), "decided " + last.host()}
	if s.servers != nil {
		events[1] = "prepared " + last.host()
	}
	kept, lasts := 0, s.h.Random(3*time.Second)
	s.locked(func() { kept = len(last.log) })
	s.w.Schedule([]simtime.Fault{{
		Kind: "cut", Who: []string{s.h.Name, last.host()}, N: 1, For: lasts, Event: events[s.intN(2)],
	}})
	if s.hasRestores() && s.w.Since()+lasts < auditPeriod {
		time.AfterFunc(lasts, func() { s.restore(last, func(n int) int { return min(kept, n) }) })
	}
}

// hasFailed reports whether Do or its caller may repeat the work of an attempt.
func (t *auditTx) hasFailed() bool {
	mayHaveCommitted := t.result == nil ||
		errors.As(t.result, new(*UnknownError)) || errors.As(t.result, new(*LostError))
	return !mayHaveCommitted || t.mayResubmit
}

// noteLostOutcomes finds the commit records and rollbacks among the records that a database loses.
func (c *auditCluster) noteLostOutcomes(d *simDB, lost []simRecord) {
	for _, r := range lost {
		isRollback := r.isResolution && len(r.old) == 0
		for _, t := range c.txs {
			if _, ok := r.old[t.decisionRow]; ok && d.rows[t.decisionRow] == int(core.Committed) {
				t.lostDecision = true
			}
			if isRollback && r.branch.writes[t.row] != 0 {
				t.lostRollbacks = t.lostRollbacks.With(uint8(d.n))
			}
		}
	}
}

// checkFailedAttempts is invariant T18: no database has the work of an attempt that was retried or
// reported as failed. So none has the work of a request twice.
//
// The exemption needs two lossy failovers: one loses the decision, and the other the rollback of
// the very branch that then commits.
func (c *auditCluster) checkFailedAttempts() {
	for _, t := range c.txs {
		for _, d := range c.dbs {
			switch {
			case d.rows[t.row] != 1 || !t.hasFailed():
			case t.lostDecision && t.lostRollbacks.Has(uint8(d.n)):
				t.isExempt = true
			default:
				c.fail("%s has %s, whose caller may repeat it after: %v", d.host(), t.id, t.result)
			}
		}
	}
}

// checkResults checks and counts the results, once no branch is prepared.
func (r *auditRun) checkResults() {
	r.checkFailedAttempts()
	for _, t := range r.txs {
		isUnconfirmed := errors.Is(t.result, errUnconfirmedAbort)
		switch {
		case !t.hasResult:
		case t.isExempt:
			r.counts["exempt: two lossy failovers"]++
		case errors.Is(t.result, errRetried):
			r.counts[fmt.Sprintf("retried with %d servers", len(r.servers))]++
		case isUnconfirmed && r.survives(t):
			r.counts["false abort reported as unknown"]++
		case isUnconfirmed:
			r.counts["true abort reported as unknown"]++
		case t.result == nil:
			r.counts["committed"]++
			for _, d := range r.dbs {
				if d.lacks(t) && !r.hasRestores() {
					r.fail("%s lacks %s, for which Do has returned nil", d.host(), t.id)
				}
			}
		}
	}
}
