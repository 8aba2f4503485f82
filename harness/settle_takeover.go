package harness

import "paxoscommit/core"

// lowestOnlyRounds is for how many rounds only the role with the lowest number may take over.
const lowestOnlyRounds = 8

// isLowestOrNext is the order of the fair end. At first, of several leaders or replicas only the
// one with the lowest number may take over. If that does not help, all may in turn, because the
// lowest one may never win an election. For example, its log may be too old.
func (f *fairScheduler) isLowestOrNext(r core.Role) bool {
	if f.round < lowestOnlyRounds {
		return f.isLowest(r)
	}
	return f.isTurnOf(r)
}

// isNext is the order of Continue: the roles that may take over from one another do so in turn.
func (f *fairScheduler) isNext(r core.Role) bool { return contenderID(r) == 0 || f.isTurnOf(r) }

// isTurnOf tells whether it is the turn of a role. Each one of its kind has two rounds, because in
// one of them only timers fire that repeat a message.
func (f *fairScheduler) isTurnOf(r core.Role) bool {
	id, n := r.Replica, f.cfg.Layout.Replicas
	if id == 0 {
		id, n = r.ID, max(f.cfg.Layout.Count(r.Kind), 1)
	}
	return int(id-1) == f.round/2%n
}

// isLowest tells whether no role with a lower number waits to take over.
func (f *fairScheduler) isLowest(r core.Role) bool {
	for i := range f.timers {
		t := &f.timers[i]
		if t.Kind == core.TimerTakeOver && areContenders(t.Role, r) && contenderID(t.Role) < contenderID(r) &&
			!f.isUnresolvable(t.Tx) {
			return false
		}
	}
	return true
}

// areContenders tells whether two roles may take over from one another: leaders, acceptors, and
// replicas of one role.
func areContenders(a, b core.Role) bool {
	return a.Kind == b.Kind && (a.Kind == core.Leader || a.Kind == core.Acceptor || a.ID == b.ID)
}

// contenderID returns the number of a role among those that may take over from one another. It is 0 for
// any other.
func contenderID(r core.Role) uint8 {
	if r.Kind == core.Leader || r.Kind == core.Acceptor {
		return r.ID
	}
	return r.Replica
}
