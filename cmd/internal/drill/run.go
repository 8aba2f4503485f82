package drill

import (
	"fmt"
	"math"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/cmd/internal/costs"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// runner delivers messages in the order sent, and syncs every write immediately.
type runner struct {
	aborts core.Set // resource managers that have sent their databases an abort
	world  *harness.World
	cfg    harness.Config
	queue  []core.Message
	result *Result
	known  [core.MaxRMs][2]core.Value // durable vote and outcome of each resource manager
}

// Run runs the transaction of cfg, injects the failure at the first point that when accepts, and
// continues under fair scheduling. It returns ErrStep if there is no such point.
func Run(cfg *harness.Config, when When, f Failure) (*Result, error) {
	r := &runner{cfg: *cfg, result: &Result{}}
	r.cfg.Budget = harness.Budget{
		harness.Drop: math.MaxInt32, harness.Fire: math.MaxInt32, harness.Die: len(f.Die),
		harness.Cut: len(f.Cut),
	}
	r.world = harness.NewWorld(&r.cfg)
	r.do(harness.Action{Type: harness.Begin, Role: core.Role{Kind: core.Client, ID: 1}})
	for {
		next := r.next()
		if (next == nil || costs.Counts(&r.cfg.Layout, next)) && when(r.result.Delivered, next) {
			r.result.Next = next
			break
		}
		if next == nil {
			return nil, fmt.Errorf("%w: after %d messages", ErrStep, len(r.result.Delivered))
		}
		m := *next
		m.Members = 0 // actions omit the participant set
		r.queue = r.queue[1:]
		if costs.Counts(&r.cfg.Layout, &m) {
			r.result.Delivered = append(r.result.Delivered, m)
		}
		r.do(harness.Action{Type: harness.Deliver, Msg: m})
	}
	r.result.Failed = len(r.result.Schedule.Actions)
	f.Happen(r.world, r.taken)
	r.world.Continue(r.taken)
	r.evaluate(f)
	if v := r.result.Broken; v != nil && v.Property == checker.Contract {
		return nil, fmt.Errorf("drill: %v", v) // the result would be meaningless
	}
	return r.result, nil
}

// next returns the oldest message in flight, or nil.
func (r *runner) next() *core.Message {
	if len(r.queue) == 0 {
		return nil
	}
	return &r.queue[0]
}

// do applies an action, and syncs what it wrote.
func (r *runner) do(a harness.Action) {
	if err := r.world.Apply(a); err != nil {
		panic(err) // a message in flight can always be delivered
	}
	r.taken(a)
	r.queue = append(r.queue, r.world.New()...)
	for n := range r.cfg.Layout.Nodes {
		node := core.NodeID(n + 1)
		if records, durable := r.world.Log(node); durable < len(records) && r.world.Up(node) {
			r.do(harness.Action{Type: harness.Sync, Node: node})
		}
	}
}

func (r *runner) taken(a harness.Action) {
	if r.result.Schedule == nil {
		r.result.Schedule = &harness.Schedule{Config: r.cfg}
	}
	s := r.result.Schedule
	s.Actions = append(s.Actions, harness.Line{Action: a})
	for _, m := range r.world.New() {
		if m.From.Kind == core.RM && m.To.Kind == core.Resource && m.Type == core.MsgAbort {
			r.aborts = r.aborts.With(m.From.ID)
		}
	}
	for i := range r.cfg.Layout.RMs {
		vote, outcome := r.world.Monitor().RMState(0, uint8(i+1))
		if now := [2]core.Value{vote, outcome}; now != r.known[i] {
			r.known[i], r.result.Last = now, len(s.Actions)
		}
	}
}

// Happen injects the failure into w, and passes each action to taken.
func (f Failure) Happen(w *harness.World, taken func(harness.Action)) {
	var all []harness.Action
	node := w.Config().Layout.NodeOf
	for _, role := range f.Cut {
		all = append(all, harness.Action{Type: harness.Cut, Node: node(role)})
	}
	for _, role := range f.Die {
		all = append(all, harness.Action{Type: harness.Die, Node: node(role)})
	}
	Take(w, taken, all...)
}

// Take applies those actions that are enabled, and reports whether there was one. Afterward the
// nodes that have crashed permanently lose their messages in flight, as far as the timing model
// allows. Each action is passed to taken, unless that is nil.
//
// The drills, the what-if analysis and the debugger's buttons all inject their failures with Take.
func Take(w *harness.World, taken func(harness.Action), actions ...harness.Action) (took bool) {
	try := func(a harness.Action) {
		if w.Apply(a) != nil {
			return
		}
		took = true
		if taken != nil {
			taken(a)
		}
	}
	for _, a := range actions {
		try(a)
	}
	for _, a := range actions {
		if a.Type != harness.Die || !took {
			continue
		}
		for _, m := range slices.Clone(w.InFlight()) {
			m.Members = 0
			if w.Config().Layout.NodeOf(m.From) == a.Node {
				try(harness.Action{Type: harness.Drop, Msg: m})
			}
		}
	}
	return took
}

// Continue is the continuation of both the what-if analysis and the debugger. It schedules fairly
// while a live process can still decide. Crashes and partitions persist. If none of the actions
// before w is a begin, the clients run their transactions, one at a time.
func Continue(w *harness.World, before []harness.Action, taken func(harness.Action)) {
	w.ContinueToLastDecision(taken)
	if slices.ContainsFunc(before, func(a harness.Action) bool { return a.Type == harness.Begin }) {
		return
	}
	for range w.Config().Txns {
		if begin, ok := w.Choose(harness.Begin, 0); ok && Take(w, taken, begin) {
			w.ContinueToLastDecision(taken)
		}
	}
}

// StateOf returns the state of a resource manager in the i-th transaction of w.
func StateOf(w *harness.World, i int, rm uint8) State {
	l := &w.Config().Layout
	vote, outcome := w.Monitor().RMState(i, rm)
	switch {
	case l.Replicas == 0 && !w.Up(l.NodeOf(core.Role{Kind: core.RM, ID: rm})):
		return Dead
	case outcome == core.Committed:
		return Committed
	case outcome == core.Aborted, vote == core.Aborted:
		return Aborted
	case vote == core.Prepared:
		return Blocked
	default:
		return Untouched
	}
}

func (r *runner) evaluate(f Failure) {
	res := r.result
	res.Broken = r.world.Violation()
	cut := map[core.NodeID]bool{}
	for _, role := range f.Cut {
		cut[r.cfg.Layout.NodeOf(role)] = true
	}
	for i := range r.cfg.Layout.RMs {
		rm := r.cfg.Layout.ReplicaOf(core.Role{Kind: core.RM, ID: uint8(i + 1)}, 0)
		state := StateOf(r.world, 0, rm.ID)
		if state == Untouched && r.aborts.Has(rm.ID) {
			state = Aborted
		}
		res.RMs = append(res.RMs, state)
		if cut[r.cfg.Layout.NodeOf(rm)] {
			res.Far = res.Far.With(rm.ID)
		}
	}
}
