package harness

import "paxoscommit/core"

// lowestOnlyRounds is the number of rounds in which only the lowest-numbered contender may take
// over.
const lowestOnlyRounds = 8

// isLowestOrNext is the takeover policy of the liveness phase. At first only the lowest-numbered
// leader or replica may take over. Then all contenders rotate, because the lowest may never win an
// election, for example if its log is stale.
func (f *fairScheduler) isLowestOrNext(r core.Role) bool {
	if f.round < lowestOnlyRounds {
		return f.isLowest(r)
	}
	return f.isTurnOf(r)
}

// isNext is the takeover policy of Continue: contenders rotate.
func (f *fairScheduler) isNext(r core.Role) bool { return contenderID(r) == 0 || f.isTurnOf(r) }

// isTurnOf reports whether it is a role's turn in the rotation. A turn lasts two rounds, because
// every other round fires only retransmission timers.
func (f *fairScheduler) isTurnOf(r core.Role) bool {
	id, n := r.Replica, f.cfg.Layout.Replicas
	if id == 0 {
		id, n = r.ID, max(f.cfg.Layout.Count(r.Kind), 1)
	}
	return int(id-1) == f.round/2%n
}

// isLowest reports whether no lower-numbered contender is waiting to take over.
func (f *fairScheduler) isLowest(r core.Role) bool {
	for i := range f.timers.list {
		t := &f.timers.list[i]
		if t.Kind == core.TimerTakeOver && areContenders(t.Role, r) &&
			contenderID(t.Role) < contenderID(r) && !f.isUnresolvable(t.Tx) {
			return false
		}
	}
	return true
}

// areContenders reports whether two roles compete for leadership: leaders, acceptors, or replicas
// of one role.
func areContenders(a, b core.Role) bool {
	return a.Kind == b.Kind && (a.Kind == core.Leader || a.Kind == core.Acceptor || a.ID == b.ID)
}

// contenderID returns the number of a role among its contenders, or 0 if it has none.
func contenderID(r core.Role) uint8 {
	if r.Kind == core.Leader || r.Kind == core.Acceptor {
		return r.ID
	}
	return r.Replica
}
