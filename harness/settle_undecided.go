package harness

import (
	"math"

	"paxoscommit/checker"
	"paxoscommit/core"
)

// undecidedRole is a role that has not decided a transaction, and the reason.
type undecidedRole struct {
	role core.Role
	why  string
	tx   core.TxID
}

// undecided returns a role that has not decided, or zero. Every live member must know the outcome
// of its transactions, and its database must have applied it. Every client that waits must have its
// answer.
func (w *World) undecided() undecidedRole {
	if i := w.clients.unanswered(w.isEvicted); i >= 0 {
		tx := w.cfg.Txns[i].ID
		return undecidedRole{clientOf(tx), "has no response for", tx}
	}
	if rm, tx := w.databases.locked(w.isUnresolvable); rm.ID != 0 {
		return undecidedRole{rm, "still holds the locks of", tx}
	}
	for i := range w.timers { // a member that wants to join must be asked to prepare
		t := &w.timers[i]
		if w.cfg.Layout.Registrars == 0 || t.Role.Kind != core.RM || w.cfg.txn(t.Tx) < 0 ||
			w.isUnresolvable(t.Tx) {
			continue
		}
		vote, outcome := w.monitor.RMState(w.cfg.txn(t.Tx), t.Role.ID)
		if vote == core.NoValue && outcome == core.NoValue {
			return undecidedRole{t.Role, "still waits to join", t.Tx}
		}
	}
	return undecidedRole{}
}

// mayBlock tells whether the protocol may wait for ever. It may when ballots have run out. In the
// synchronous timing, a protocol without acceptors and replicas may if one process is dead for good
// and another one has been down. The dead one may have decided in the meantime, and no other
// process knows.
func (f *fairScheduler) mayBlock() bool {
	l := &f.cfg.Layout
	return f.ballotsRanOut() || f.cfg.Timing == Synchronous && l.Acceptors+l.Replicas == 0 &&
		!f.net.dead.Empty() && f.monitor.Reached().Has(checker.SawRestart)
}

// ballotsRanOut tells whether one of the leaders or replicas has no higher ballot left.
func (w *World) ballotsRanOut() bool {
	l := &w.cfg.Layout
	owners := core.Ballot(max(l.Leaders, l.Replicas))
	return l.LateBallots && w.monitor.LastBallot() > math.MaxUint32-owners
}
