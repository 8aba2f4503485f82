package harness

import (
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
)

// Demand makes a schedule a regression test. The result fails as s does, and ends in settle. Once
// the bug is fixed, a run takes some of these actions in any case. The result requires them, and
// the milestones that they reach. All other actions are optional.
//
// If the schedule breaks nothing, the core is fixed already, and the actions that it takes are
// required.
//
// If the schedule breaks a property, Demand cannot know what a fixed core does. It requires what a
// fix is unlikely to change:
//   - The actions of clients, and crashes, restarts and partitions. They happen whatever the
//     machines do.
//   - The deliveries up to the first messages of recovery (see taint), if they come before the bug
//     shows and also happen when every message waits for the log (see durableFirst). The bug shows
//     at the first action after which one of a few continuations breaks a property (see ways).
//
// These stay optional, because the bug is often in them, long before it shows:
//   - The rest of recovery, and all that happens to a transaction once it has an outcome.
//   - The loss of a machine's message, and its timeouts: the bug may be that the message was sent,
//     or that the timer was still armed.
//   - Syncs, and what databases answer: a fixed core may have written nothing by then, or something
//     that the answer waits for.
//   - A switch: a fixed core may have written a record, and a log belongs to one process.
//   - Messages about a branch with a name of its own: a fixed core may give it another one.
//
// No outcome is required, because the fix may change it. So a later change to the optional part can
// disarm the test. Demand on the fixed core gives one that notices that.
func Demand(s *Schedule) *Schedule {
	d := *s
	d.Actions = slices.Clone(s.Actions)
	c := s.Config
	c.Budget = c.Timing.AnyFaults()
	var reached checker.Milestones
	if Replay(s).Violation == nil {
		reached = requireTaken(&c, d.Actions)
	} else {
		reached = requireStable(&c, d.Actions)
	}
	d.Reach = nil
	for m := checker.NoMilestone + 1; int(m) < checker.NumMilestones; m++ {
		if reached.Has(m) && !m.IsOfFault() {
			d.Reach = append(d.Reach, m)
		}
	}
	if k := len(d.Actions); k == 0 || d.Actions[k-1].Action.Type != Settle {
		d.Actions = append(d.Actions, Line{Action: Action{Type: Settle}})
	}
	return &d
}

// requireTaken requires the actions that are enabled, and returns the milestones that they reach.
func requireTaken(c *Config, lines []Line) checker.Milestones {
	w := NewWorld(c)
	for i := range lines {
		a := lines[i].Action
		lines[i].Optional = !w.try(&a)
	}
	return w.monitor.Reached()
}

// requireStable marks the actions that Demand requires of a schedule that breaks a property.
// It returns the milestones that those of clients and faults reach.
func requireStable(c *Config, lines []Line) checker.Milestones {
	var w World
	n := 0
	for n < len(lines) && !violatesAfter(&w, c, lines[:n+1]) {
		n++
	}
	w.Reset(c)
	for i := range lines {
		a := lines[i].Action
		lines[i].Optional = !isExternal(&a) || !w.try(&a)
	}
	reached := w.monitor.Reached()
	waits := *c
	waits.Protocol = durableFirst{c.Protocol}
	w.Reset(&waits)
	var tainted taint
	for i := range lines[:min(n+1, len(lines))] {
		a := lines[i].Action
		required := w.isPredictable(&a) && !tainted.has(&a.Msg)
		if !w.try(&a) {
			continue
		}
		tainted.spread(&w, &a)
		if required {
			lines[i].Optional = false
		}
	}
	return reached &^ (1<<checker.SawCommit | 1<<checker.SawAbort)
}

// isPredictable tells whether an action happens to a message that a fixed protocol is likely to
// send too.
func (w *World) isPredictable(a *Action) bool {
	m := &a.Msg
	if a.Type.of() != aMessage || a.Type == Drop || m.From.Kind == core.Resource || m.Branch != 0 ||
		m.Type == core.MsgCommit || m.Type == core.MsgAbort {
		return false
	}
	i := w.cfg.txn(m.Tx)
	return i < 0 || w.monitor.Outcome(i) == core.NoValue && !w.monitor.IsOver(i)
}

// taint is the part of a run that a fix may change because it is recovery: all that follows
// causally from a crash, a repeated message or a timeout. Only the first reaction to a node's first
// timeout is exempt, so that a test notices if recovery no longer begins as it did. Node 0 stands
// for the clients.
type taint struct {
	nodes    core.NodeSet
	messages []core.Message
	timedOut core.NodeSet   // nodes that are not tainted, except that one timer has fired
	triggers []core.Message // sent by these: not tainted themselves, but they taint their receivers
}

func containsMessage(list []core.Message, m *core.Message) bool {
	return slices.ContainsFunc(list, func(x core.Message) bool { return sameContent(&x, m) })
}

func (t *taint) has(m *core.Message) bool { return containsMessage(t.messages, m) }

// spread follows an action that has just happened in w.
func (t *taint) spread(w *World, a *Action) {
	n, l := a.Node, &w.cfg.Layout
	switch a.Type.of() {
	case aMessage:
		n = l.NodeOf(a.Msg.To)
	case aTimer:
		n = l.NodeOf(a.Timer.Role)
	default:
	}
	switch {
	case a.Type == Duplicate:
		t.messages = append(t.messages, a.Msg)
		return
	case a.Type == Drop, a.Type == Cut, a.Type == Heal: // no machine notices these
		return
	case a.Type == Fire && !t.timedOut.Has(n):
		t.timedOut.Add(n)
	case a.Type.IsFault(), a.Type == Deliver && (t.has(&a.Msg) || containsMessage(t.triggers, &a.Msg)):
		t.nodes.Add(n)
	}
	if t.nodes.Has(n) {
		t.messages = append(t.messages, w.New()...)
	} else if t.timedOut.Has(n) {
		t.triggers = append(t.triggers, w.New()...)
	}
}

// durableFirst is a protocol whose machines send nothing before the log is durable. Suppose that
// the bug is a vote that leaves too early. Without durableFirst the test would demand that the vote
// arrives early, and would fail when the bug is fixed.
type durableFirst struct{ core.Protocol }

func (p durableFirst) Unwrap() core.Protocol { return p.Protocol }

func (p durableFirst) New() core.Machine { return durableFirstMachine{p.Protocol.New()} }

type durableFirstMachine struct{ core.Machine }

func (m durableFirstMachine) CopyFrom(src core.Machine) {
	m.Machine.CopyFrom(src.(durableFirstMachine).Machine)
}

func (m durableFirstMachine) Step(in *core.Input, out *core.Output) error {
	err := m.Machine.Step(in, out)
	out.Gated = append(out.Gated, out.Send...)
	out.Send = out.Send[:0]
	return err
}

// isExternal tells whether an action is caused by a client or a fault, and not by a machine.
func isExternal(a *Action) bool {
	client := core.Client
	return actionTable[a.Type].external && (a.Type.of() != aTimer || a.Timer.Role.Kind == client) &&
		(a.Type.of() != aMessage || a.Msg.From.Kind == client)
}

func applyLines(w *World, lines []Line) {
	for i := range lines {
		a := lines[i].Action
		w.try(&a)
	}
}

// violatesAfter tells whether one of the ways to go on after the lines breaks a property.
func violatesAfter(w *World, c *Config, lines []Line) bool {
	for way := range numContinuations(c) {
		w.Reset(c)
		applyLines(w, lines)
		w.runContinuation(way)
		if w.Violation() != nil {
			return true
		}
	}
	return false
}

// numContinuations returns how many ways goOn knows.
func numContinuations(c *Config) int {
	if c.Timing == Synchronous {
		return 2*c.Layout.Nodes + 2
	}
	return c.Layout.Nodes + 2
}

// runContinuation continues a run in one of these ways:
//
//   - with the fair end;
//   - after the crash of one node;
//   - after the latest message has arrived first, with all that follows from it;
//   - in the synchronous timing, after the death of one node whose messages are all lost.
func (w *World) runContinuation(way int) {
	const rush = 100 // steps, enough for a few rounds of messages
	switch {
	case way == 0:
	case way <= w.cfg.Layout.Nodes:
		w.try(&Action{Type: Crash, Node: core.NodeID(way)})
	case way > w.cfg.Layout.Nodes+1:
		dead := core.NodeID(way - w.cfg.Layout.Nodes - 1)
		w.try(&Action{Type: Die, Node: dead})
		for i := len(w.net.msgs) - 1; i >= 0; i-- {
			if a := messageAction(Drop, &w.net.msgs[i]); w.cfg.Layout.NodeOf(a.Msg.From) == dead {
				w.try(&a)
			}
		}
	default:
		for range rush {
			if !w.nodes.unsynced.Empty() {
				w.try(&Action{Type: Sync, Node: w.nodes.unsynced.First()})
				continue
			}
			i := len(w.net.msgs) - 1
			for i >= 0 && !w.net.reachable(&w.net.msgs[i]) {
				i--
			}
			if i < 0 || w.Violation() != nil {
				break
			}
			a := messageAction(Deliver, &w.net.msgs[i])
			w.try(&a)
		}
	}
	if w.Violation() == nil {
		w.Settle(nil)
	}
}
