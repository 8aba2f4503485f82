package harness

import (
	"slices"

	"paxoscommit/core"
)

// fairScheduler goes on with a run fairly, in rounds: first every message arrives that can, and then timers
// fire.
type fairScheduler struct {
	*World
	taken func(Action) // may be nil
	stops bool         // at a violation
	start int          // the step from which on SettleBound counts
	round int

	// mayTakeOver tells whether it is the turn of a role to take over from others.
	mayTakeOver func(*fairScheduler, core.Role) bool
	// takeoverForbidden says that nothing went wrong that justifies a time-out.
	takeoverForbidden bool
	due               []core.Timer               // to fire in this round
	kept              [core.MaxAcceptors + 1]int // finished transactions, by acceptor
	remember          func(core.Role, core.TxID) // remembers, bound once, because that allocates
}

// rounds makes rounds until more returns false. It calls more when every message has arrived,
// before timers fire.
func (f *fairScheduler) rounds(more func(*fairScheduler) bool) {
	for f.round = 0; ; f.round++ {
		f.drain(f.start)
		if f.isStopped() || !more(f) {
			return
		}
		f.fireTimers()
	}
}

// isStopped tells whether nothing more may happen.
func (f *fairScheduler) isStopped() bool {
	return f.cfg.stopped() || f.stops && f.Violation() != nil
}

// do makes the i-th action of a type happen, which is enabled, and tells whether it did.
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

// drain delivers every message that can arrive, and completes every write, until nothing but timers
// is left. It takes the order that costs least: what was sent last mostly arrives first. But
// processes that send without end, as in a gossip, would keep other messages waiting for ever in
// that order. So after a quarter of the steps that SettleBound allows from start on, drainInRounds
// goes on. After all of them drain gives up.
func (f *fairScheduler) drain(start int) {
	bound := f.cfg.SettleBound()
	for f.steps <= start+bound/4 {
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

// drainInRounds delivers everything that is in flight when a round begins, and then completes all
// writes. Of equal messages it delivers one in a round: if each were answered by two, there would
// soon be too many. After 32 rounds it gives up, and timers fire although messages are in flight.
// Campaigns of the protocols here need at most 23.
func (f *fairScheduler) drainInRounds(end int) {
	for range 32 {
		for i := len(f.net.msgs) - 1; i >= 0; i-- { // what is sent meanwhile takes places above i
			if f.net.reachable(&f.net.msgs[i]) && f.net.first(i) == i &&
				(f.steps > end || !f.do(Deliver, i)) {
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

// fireTimers fires timers when nothing else moves. In one round these are timers that repeat a
// message, and in the next one timers by which a role stops waiting and takes over. Of the roles
// that may take over from one another only one does, for all transactions. Back-off in a real
// driver has that effect.
func (f *fairScheduler) fireTimers() {
	takeover := f.round%2 == 1 && !f.takeoverForbidden
	f.due = f.due[:0]
	for i := range f.timers {
		t := &f.timers[i]
		if takeover != (t.Kind == core.TimerTakeOver) || f.isUnresolvable(t.Tx) {
			continue
		}
		if !takeover || f.mayTakeOver(f, t.Role) {
			push(&f.due, t)
		}
	}
	slices.SortFunc(f.due, compareTimers) // so that Narrate can see a loop
	for i := range f.due {
		if at := f.timers.find(&f.due[i]); at >= 0 && f.enabled(Fire, at) && !f.do(Fire, at) {
			return
		}
		if f.cfg.Timing == Synchronous { // or no other time-out could become true
			f.drain(f.steps)
		}
	}
}
