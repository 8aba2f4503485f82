package explore

import (
	"slices"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// end selects how a trace continues after its last action.
type end uint8

const (
	nothing               end = iota
	settle                    // run the liveness phase
	settleAndCheckHistory     // run the liveness phase, then check the client history
	dropAndSettle             // drop all messages in flight, then run the liveness phase
	continueWithFaults        // schedule fairly without repairing faults
)

// path converts a trace into simulator actions, followed by the given ending, and returns them with
// the violation that they produce. A message stays deliverable forever in the model, so the
// simulator needs a duplicate for each delivery except the last. A step that the model fused with
// its syncs expands into the step and its syncs.
func (m *model) path(t *mc.Trace[state, step], then end) ([]harness.Action, *checker.Violation) {
	copies := map[int]int{}      // by step: duplicates to create before the delivery
	for range len(t.Steps) + 1 { // each attempt adds one duplicate
		r := &rerun{m: m, copies: copies, delivered: map[uint16]int{}}
		c := m.cfg.Config
		c.Budget = c.Timing.AnyFaults()
		r.world.Reset(&c)
		missing, ok := r.run(t)
		if ok && then == dropAndSettle {
			r.loseAll()
		}
		switch {
		case ok && then == continueWithFaults:
			r.world.Continue(r.took)
		case ok && then != nothing:
			r.world.Settle(nil)
		case len(t.Steps) == 0 && !m.cfg.census: // the simulator checks an invariant only after a step
			r.do(harness.Action{Type: harness.Settle})
		}
		if ok && then == settleAndCheckHistory && r.world.Violation() == nil {
			var j harness.Judge
			_, _ = j.Judge(&r.world) // reports to the monitor; an inconclusive check is no violation
		}
		if ok || r.world.Violation() != nil {
			return r.actions, r.world.Violation()
		}
		last, ok := r.delivered[uint16(missing)]
		if !ok {
			break
		}
		copies[last]++
	}
	return nil, nil
}

// rerun replays a trace of the model in the simulator.
type rerun struct {
	m         *model
	world     harness.World
	actions   []harness.Action
	copies    map[int]int
	delivered map[uint16]int // step of the last delivery, by message
}

// run executes the steps of the trace. If a message is no longer in flight, it returns the
// message's number and false.
func (r *rerun) run(t *mc.Trace[state, step]) (missing int, ok bool) {
	before := t.Init
	for i := range t.Steps {
		s := &t.Steps[i]
		a := s.Action
		switch {
		case a.action&isLocal != 0:
			list := *r.m.part(before.parts[a.node]).localActions.Load()
			r.do(list[a.action&^(isLocal|isLast)].action)
			r.interrupt(before.parts[a.node], a)
		case a.action&isCut != 0:
			for _, cut := range r.m.cuts[a.action&^isCut] {
				r.do(cut)
			}
		default:
			id := a.action &^ isLast
			msg := r.message(id)
			for range r.copies[i] {
				r.do(harness.Action{Type: harness.Duplicate, Msg: msg})
			}
			if !r.do(harness.Action{Type: harness.Deliver, Msg: msg}) {
				return int(id), false
			}
			r.delivered[id] = i
			r.interrupt(before.parts[a.node], a)
		}
		r.sync(&s.State)
		if r.world.Violation() != nil {
			break
		}
		before = s.State
	}
	return 0, true
}

// interrupt crashes the node of an action permanently, if the step includes its death.
func (r *rerun) interrupt(part uint32, a step) {
	if a.action&isLast == 0 {
		return
	}
	list := r.m.interruptions(r.m.part(part), a.action&^isLast)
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
	for {
		a, ok := r.world.Choose(harness.Drop, 0)
		if !ok || !r.do(a) {
			return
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
