package harness

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// standby is the second process for the resource managers of a node, with its own memory and
// timers. It is paused until the switch action activates it.
type standby struct {
	machine core.Machine
	timers  timers
}

// canSwitch reports whether a node's resource managers can fail over to the standby. The node must
// host no other role, and its log must be empty, because a log belongs to one process. After
// settle, the standby must also have pending work.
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

// switchTo pauses the active process of a node and resumes the standby. The databases then report
// their prepared transactions to it.
func (w *World) switchTo(n core.NodeID) {
	if !w.standbys.Has(n) {
		w.nodes.makeStandby(n)
	}
	x, t := &w.nodes.list[n-1], &w.nodes.list[n-1].standby
	x.Machine, t.machine = t.machine, x.Machine
	woken := len(t.timers)
	w.timers.removeIf(func(a *core.Timer) bool {
		stops := a.Role.Kind == core.RM && w.cfg.Layout.NodeOf(a.Role) == n
		if stops {
			t.timers = append(t.timers, *a)
		}
		return stops
	})
	w.timers.add(t.timers[:woken])
	t.timers = slices.Delete(t.timers, 0, woken)
	w.databases.of(n, (*bank.Bank).Switch)
	w.databases.report(n)
	w.monitor.Switched()
}

// makeStandby creates a node's standby with empty state, and returns it.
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

// copyStandby makes a node's standby a copy of src.
func (s *nodes) copyStandby(n core.NodeID, src *standby) {
	t := s.makeStandby(n)
	t.machine.CopyFrom(src.machine)
	t.timers = append(t.timers, src.timers...)
}
