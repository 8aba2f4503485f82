package explore

import (
	"slices"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// A rerun replays a trace of the model in the simulator. A message stays deliverable forever in the
// model, so the simulator needs a duplicate for each delivery except the last. A step that the
// model fused with its syncs expands into the step and its syncs.
type rerun struct {
	m         *model
	world     harness.World
	actions   []harness.Action
	copies    map[int]int    // by step: duplicates to create before the delivery
	delivered map[uint16]int // step of the last delivery, by message
}

// rerun replays a trace up to its end or a violation. It returns nil if the simulator cannot.
func (m *model) rerun(t *mc.Trace[state, step]) *rerun {
	c := m.cfg.Config
	c.Budget = c.Timing.AnyFaults()
	copies := map[int]int{}
	for range len(t.Steps) + 1 { // each attempt adds one duplicate
		r := &rerun{m: m, copies: copies, delivered: map[uint16]int{}}
		r.world.Reset(&c)
		stuck := r.run(t)
		if stuck == nil {
			return r
		}
		last, wasDelivered := r.delivered[stuck.index()]
		if !wasDelivered {
			break
		}
		copies[last]++
	}
	return nil
}

// run executes a trace. It returns the step whose message is no longer in flight, or nil.
func (r *rerun) run(t *mc.Trace[state, step]) (stuck *step) {
	before := &t.Init
	for i := 0; i < len(t.Steps) && r.world.Violation() == nil; i++ {
		a, after := &t.Steps[i].Action, &t.Steps[i].State
		p := r.m.part(before.parts[a.node])
		switch {
		case a.has(isLocal):
			r.do(r.m.localActions(p)[a.index()].action)
		case a.has(isCut):
			for _, cut := range r.m.cuts[a.index()] {
				r.do(cut)
			}
		case !r.deliver(i, a.index()):
			return a
		}
		if a.has(isLast) {
			r.interrupt(p, a)
		}
		r.sync(after)
		before = after
	}
	return nil
}

// deliver delivers a message in the i-th step, and reports whether it was in flight.
func (r *rerun) deliver(i int, id uint16) bool {
	for range r.copies[i] {
		r.do(harness.Action{Type: harness.Duplicate, Msg: r.message(id)})
	}
	if !r.do(harness.Action{Type: harness.Deliver, Msg: r.message(id)}) {
		return false
	}
	r.delivered[id] = i
	return true
}

// interrupt crashes the node of a step permanently, and drops the messages that it did not send.
func (r *rerun) interrupt(p *part, a *step) {
	list := r.m.interruptions(p, a.action&^isLast)
	d := &list[slices.IndexFunc(list, func(d interruption) bool {
		return d.edge == edge{a.next, a.out}
	})]
	for range d.syncs {
		r.do(harness.Action{Type: harness.Sync, Node: core.NodeID(a.node)})
	}
	r.do(harness.Action{Type: harness.Die, Node: core.NodeID(a.node)})
	for _, id := range d.lost {
		r.do(harness.Action{Type: harness.Drop, Msg: r.message(uint16(id))})
	}
}

// message returns a message by number, in the form that actions use.
func (r *rerun) message(id uint16) core.Message {
	msg := r.m.messages[id]
	msg.Members = 0
	return msg
}

// sync executes the syncs that the model fused with a step.
func (r *rerun) sync(s *state) {
	for n := 1; n < r.m.n; n++ {
		records, durable := r.world.Log(core.NodeID(n))
		p := r.m.part(s.parts[n])
		for ; durable < len(records) && p.crashFree && len(p.data.Unsynced()) == 0; durable++ {
			r.do(harness.Action{Type: harness.Sync, Node: core.NodeID(n)})
		}
	}
}

// loseAll drops every message in flight between nodes.
func (r *rerun) loseAll() {
	for _, msg := range slices.Clone(r.world.InFlight()) {
		if r.m.between(&msg) {
			msg.Members = 0
			r.do(harness.Action{Type: harness.Drop, Msg: msg})
		}
	}
}

// do executes one action and reports whether it was enabled.
func (r *rerun) do(a harness.Action) bool {
	if r.world.Apply(a) != nil {
		return false
	}
	r.took(a)
	return true
}

func (r *rerun) took(a harness.Action) { r.actions = append(r.actions, a) }
