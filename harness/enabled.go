package harness

import "paxoscommit/core"

// Enabled appends every action that can happen now. Of equal messages it appends one action. The
// order is fixed: by type, and within a type by position in the world. The same configuration and
// the same actions so far give the same order.
func (w *World) Enabled(buf []Action) []Action {
	possible := w.Possible()
	for t := Begin; t < numActionTypes; t++ {
		if possible>>t&1 == 0 {
			continue
		}
		from := len(buf)
		for i := range w.candidates(t) {
			if !w.enabled(t, i) {
				continue
			}
			if a := w.Candidate(t, i); !contains(buf[from:], a) {
				buf = append(buf, a)
			}
		}
	}
	return buf
}

func contains(as []Action, a Action) bool {
	for i := range as {
		if as[i] == a {
			return true
		}
	}
	return false
}

// Choose returns an enabled action of the given type, or false if there is none. Where it begins to
// look depends on r, so a caller can take a random step without listing all actions.
func (w *World) Choose(t ActionType, r uint32) (Action, bool) {
	i := w.Find(t, r)
	if i < 0 {
		return Action{}, false
	}
	return w.Candidate(t, i), true
}

// Find does as Choose does, and returns a number for the action, or -1 if there is none. For a
// message that is its place in InFlight, for a timer its place in Armed, and for a node or client
// its own number less 1.
func (w *World) Find(t ActionType, r uint32) int {
	if w.allEnabled(t) && len(w.net.msgs) > 0 {
		return int(uint64(r) * uint64(len(w.net.msgs)) >> 32)
	}
	n := w.candidates(t)
	start := int(uint64(r) * uint64(n) >> 32)
	if n == 0 || w.open>>(t&31)&1 == 0 {
		return -1
	}
	if t == Sync {
		return w.nodes.nextUnsynced(start)
	}
	can := actionTable[t].can
	for k := start; ; {
		if can(w, k) {
			return k
		}
		if k++; k == n {
			k = 0
		}
		if k == start {
			return -1
		}
	}
}

// candidates returns how many actions of a type there are, enabled or not.
func (w *World) candidates(t ActionType) int {
	switch t.of() {
	case aMessage:
		return len(w.net.msgs)
	case aTimer:
		return len(w.timers)
	case aClient:
		return len(w.clients.list)
	case aNode:
		return len(w.nodes.list)
	default:
		return 1
	}
}

// Possible returns a bit, 1 << type, for each type that may have an enabled action. It is faster
// than Find, and less exact. It leaves out types whose budget is spent, and those that need
// something that is not there: without a message in flight, for example, nothing can be delivered.
func (w *World) Possible() uint32 {
	s := w.open
	without := func(types uint32, missing bool) {
		if missing {
			s &^= types
		}
	}
	without(ofMessages, len(w.net.msgs) == 0)
	without(1<<Fire, len(w.timers) == 0)
	without(1<<Sync|1<<CrashKeep, w.nodes.unsynced.Empty())
	without(1<<Restart, w.net.up.Len()+w.net.dead.Len() == len(w.nodes.list))
	without(1<<Heal, !w.net.split)
	for i := range w.clients.list {
		if w.clients.list[i].canBegin() {
			return s
		}
	}
	return s &^ (1 << Begin)
}

// allEnabled tells whether every action of a type can happen now. That is so for Deliver, unless a node
// is down or cut off.
func (w *World) allEnabled(t ActionType) bool { return t == Deliver && w.net.isHealthy() }

// enabled tells whether the i-th action of a type can happen now.
func (w *World) enabled(t ActionType, i int) bool {
	return w.open>>(t&31)&1 != 0 && actionTable[t].can(w, i)
}

func (w *World) canDie(n core.NodeID) bool {
	gone := w.net.dead
	gone.Add(n)
	return w.net.up.Has(n) && w.cfg.CanLose(&gone)
}

// canLose tells whether a message may be lost. Messages between nodes may. A message to a database
// may if the process that sent it has crashed. In the synchronous timing only the last words of a
// process may be lost.
func (w *World) canLose(i int) bool {
	m := &w.net.msgs[i]
	return (!w.net.local(m) || w.net.stranded(m)) &&
		(w.cfg.Timing == Asynchronous || w.findLastSend(i) >= 0)
}

// canFire tells whether the timing allows a timer to fire.
func (w *World) canFire(t *core.Timer) bool {
	// After settle too, a time-out must be true in the synchronous timing. Otherwise a correct
	// three-phase commit splits, because two members take over from each other in the same round.
	return w.cfg.Timing == Asynchronous ||
		t.Await.Any(func(from core.Role) bool { return w.maySuspect(from, t.Role) }) ||
		(w.settled || t.Kind == core.TimerRetry) && w.isQuiescent()
}

// isQuiescent tells whether only timers can move the world on.
func (w *World) isQuiescent() bool { return w.nodes.unsynced.Empty() && w.net.firstReachable() < 0 }

// Candidate returns the i-th action of a type, as Find counts them. An Action is large, so make it
// only for one that was chosen.
func (w *World) Candidate(t ActionType, i int) Action {
	switch t.of() {
	case aClient:
		return Action{Type: t, Role: core.Role{Kind: core.Client, ID: uint8(i + 1)}}
	case aMessage:
		return messageAction(t, &w.net.msgs[i])
	case aTimer:
		return timerAction(&w.timers[i])
	case aNode:
		return Action{Type: t, Node: nodeAt(i)}
	default:
		return Action{Type: t}
	}
}
