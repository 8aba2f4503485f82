package harness

import (
	"slices"

	"paxoscommit/core"
)

// fairScheduler continues a run in fair rounds. Each round delivers every deliverable message, then
// fires timers.
type fairScheduler struct {
	*World
	taken func(Action) // may be nil
	stops bool         // stop at a violation
	start int          // the step from which SettleBound counts
	round int

	// mayTakeOver reports whether a role may take over in this round.
	mayTakeOver func(*fairScheduler, core.Role) bool
	// takeoverForbidden means that no fault so far justifies a takeover.
	takeoverForbidden bool
	due               []core.Timer               // to fire in this round
	kept              [core.MaxAcceptors + 1]int // finished transactions retained, by acceptor
	remember          func(core.Role, core.TxID) // checkRemembered, bound once to avoid allocation
}

// rounds runs rounds until the callback more returns false. It calls more after the deliveries of
// each round, before timers fire.
func (f *fairScheduler) rounds(more func(*fairScheduler) bool) {
	for f.round = 0; ; f.round++ {
		f.drain(f.start)
		if f.isStopped() || !more(f) {
			return
		}
		f.fireTimers()
	}
}

// isStopped reports whether the run must end.
func (f *fairScheduler) isStopped() bool {
	return f.cfg.stopped() || f.stops && f.Violation() != nil
}

// do executes the i-th action of a type, which must be enabled. It returns false if the run is
// stopped.
func (f *fairScheduler) do(t ActionType, i int) bool {
	if f.isStopped() {
		return false
	}
	if f.taken == nil {
		f.execute(t, i)
		return true
	}
	a := f.Candidate(t, i)
	f.execute(t, i)
	f.taken(a)
	return true
}

// drain delivers messages and syncs logs until the system is quiescent. It uses the cheapest order,
// which is roughly newest first. That order starves old messages if processes send endlessly, as in
// a gossip protocol. So after a quarter of SettleBound steps from start it switches to
// drainInRounds, and after SettleBound steps it stops.
func (f *fairScheduler) drain(start int) {
	bound := f.cfg.SettleBound()
	for end := start + bound/4; f.steps <= end; {
		t, i := Deliver, f.net.firstReachable()
		if i < 0 {
			t, i = Sync, int(f.nodes.unsynced.First())-1
		}
		if i < 0 || !f.do(t, i) {
			return
		}
	}
	f.drainInRounds(start + bound)
}

// drainInRounds repeatedly delivers the messages that are in flight at the start of a round, then
// syncs all logs. It delivers one of several identical messages per round, because messages that
// each cause two more would multiply exponentially. After 32 rounds it stops, and timers fire
// although messages are in flight. Campaigns of the built-in protocols need at most 23.
func (f *fairScheduler) drainInRounds(end int) {
	for range 32 {
		isFirst := f.net.firsts()
		for i := len(f.net.msgs) - 1; i >= 0; i-- { // newly sent messages get indices above i
			if isFirst[i] && f.net.reachable(&f.net.msgs[i]) && (f.steps > end || !f.do(Deliver, i)) {
				return
			}
		}
		for !f.nodes.unsynced.Empty() {
			if f.steps > end || !f.do(Sync, int(f.nodes.unsynced.First())-1) {
				return
			}
		}
	}
}

// fireTimers fires timers in a quiescent system. It alternates between rounds of retransmission
// timers and rounds of takeover timers. Among roles that compete for leadership, only one takes
// over per round, for all transactions. In a real driver, backoff has that effect.
func (f *fairScheduler) fireTimers() {
	takeover := f.round%2 == 1 && !f.takeoverForbidden
	f.due = f.due[:0]
	for i := range f.timers.list {
		t := &f.timers.list[i]
		if takeover != (t.Kind == core.TimerTakeOver) || f.isUnresolvable(t.Tx) {
			continue
		}
		if !takeover || f.mayTakeOver(f, t.Role) {
			push(&f.due, t)
		}
	}
	slices.SortFunc(f.due, compareTimers) // a fixed order lets Narrate detect loops
	for i := range f.due {
		if at := f.timers.find(&f.due[i]); at >= 0 && f.enabled(Fire, at) && !f.do(Fire, at) {
			return
		}
		if f.cfg.Timing == Synchronous { // otherwise no other timer would become enabled
			f.drain(f.steps)
		}
	}
}
