package harness

import (
	"paxoscommit/checker"
	"paxoscommit/core"
)

// undecidedRole is a role that still waits on a transaction, and the reason.
type undecidedRole struct {
	role core.Role
	why  string
	tx   core.TxID
}

// undecided returns a role that has not decided, or the zero value. Every live participant must
// have applied the outcomes of its transactions, and every waiting client must have its response.
func (w *World) undecided() undecidedRole {
	if i := w.clients.unanswered(w.isEvicted); i >= 0 {
		tx := w.cfg.Txns[i].ID
		return undecidedRole{clientOf(tx), "has no response for", tx}
	}
	if rm, tx := w.databases.locked(w.isUnresolvable); rm.ID != 0 {
		return undecidedRole{rm, "still holds the locks of", tx}
	}
	for i := range w.timers.list { // a member that tries to join must be asked to prepare
		t := &w.timers.list[i]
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

// mayBlock reports whether the protocol is allowed to block. Blocking is allowed if the ballot
// numbers are exhausted. In the synchronous timing, a protocol without acceptors or replicas may
// also block if one process has crashed permanently and another has restarted. The dead process may
// have decided while the other was down.
func (f *fairScheduler) mayBlock() bool {
	l := &f.cfg.Layout
	return f.ballotsRanOut() || f.cfg.Timing == Synchronous && l.Acceptors+l.Replicas == 0 &&
		!f.net.dead.Empty() && f.monitor.Reached().Has(checker.SawRestart)
}

// ballotsRanOut reports whether some leader or replica has no higher ballot number left. With more
// leaders or replicas than late ballots, some have none from the start.
func (w *World) ballotsRanOut() bool {
	l := &w.cfg.Layout
	if !l.LateBallots {
		return false
	}
	for i := range uint8(max(l.Leaders, l.Replicas)) {
		if l.NextBallot(i+1, w.monitor.LastBallot()) == 0 {
			return true
		}
	}
	return false
}
