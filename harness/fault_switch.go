package harness

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// twin is another process that plays the resource managers of a node, with a memory and timers of
// its own. It stands still until the action switch lets it run.
type twin struct {
	machine core.Machine
	timers  timers
}

// canSwitch tells whether the other process of a node can take over its resource managers. The node
// may play no other role, and its log must be empty, because a log belongs to one process. After
// settle the other process must also have something left to do.
func (w *World) canSwitch(n core.NodeID) bool {
	x := &w.nodes.list[n-1]
	hasTimers := w.twins.Has(n) && w.isWaitingFor(x.twin.timers)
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
	if !w.twins.Has(n) {
		w.nodes.makeTwin(n)
	}
	x, t := &w.nodes.list[n-1], &w.nodes.list[n-1].twin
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

// makeTwin starts the other process of a node with an empty memory, and returns it.
func (s *nodes) makeTwin(n core.NodeID) *twin {
	t := &s.list[n-1].twin
	if t.machine == nil {
		t.machine = s.cfg.Protocol.New()
	}
	t.machine.Reset(&s.cfg.Layout, n)
	t.timers = t.timers[:0]
	s.twins.Add(n)
	return t
}

// copyTwin makes the other process of a node equal to src.
func (s *nodes) copyTwin(n core.NodeID, src *twin) {
	t := s.makeTwin(n)
	t.machine.CopyFrom(src.machine)
	t.timers = append(t.timers, src.timers...)
}
