package harness

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// standby is another process that plays the resource managers of a node, with a memory and timers of
// its own. It stands still until the action switch lets it run.
type standby struct {
	machine core.Machine
	timers  timers
}

// canSwitch tells whether the other process of a node can take over its resource managers. The node
// may play no other role, and its log must be empty, because a log belongs to one process. After
// settle the other process must also have something left to do.
func (w *World) canSwitch(n core.NodeID) bool {
	x := &w.nodes.list[n-1]
	hasTimers := w.standbys.Has(n) && w.isWaitingFor(x.standby.timers)
	if !w.Up(n) || x.Written > 0 || w.settled && !hasTimers {
		return false
	}
	var buf [64]core.Role
	return !slices.ContainsFunc(w.cfg.Layout.AppendRolesOf(buf[:0], n), func(r core.Role) bool {
		return r.Kind != core.RM && r.Kind != core.Resource
	})
}

// switchTo stops the process that plays the resource managers of a node, and lets the other one
// run. The databases tell that one what they hold prepared.
func (w *World) switchTo(n core.NodeID) {
	if !w.standbys.Has(n) {
		w.nodes.makeStandby(n)
	}
	x, t := &w.nodes.list[n-1], &w.nodes.list[n-1].standby
	x.Machine, t.machine = t.machine, x.Machine
	woken := len(t.timers)
	w.timers = slices.DeleteFunc(w.timers, func(a core.Timer) bool {
		stops := a.Role.Kind == core.RM && w.cfg.Layout.NodeOf(a.Role) == n
		if stops {
			t.timers = append(t.timers, a)
		}
		return stops
	})
	w.timers = append(w.timers, t.timers[:woken]...)
	t.timers = slices.Delete(t.timers, 0, woken)
	w.databases.of(n, (*bank.Bank).Switch)
	w.databases.report(n)
	w.monitor.Switched()
}

// makeStandby starts the other process of a node with an empty memory, and returns it.
func (s *nodes) makeStandby(n core.NodeID) *standby {
	t := &s.list[n-1].standby
	if t.machine == nil {
		t.machine = s.cfg.Protocol.New()
	}
	t.machine.Reset(&s.cfg.Layout, n)
	t.timers = t.timers[:0]
	s.standbys.Add(n)
	return t
}

// copyStandby makes the other process of a node equal to src.
func (s *nodes) copyStandby(n core.NodeID, src *standby) {
	t := s.makeStandby(n)
	t.machine.CopyFrom(src.machine)
	t.timers = append(t.timers, src.timers...)
}
