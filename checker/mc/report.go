package mc

import "fmt"

// A Limit is the reason why an exploration stopped before it visited all reachable states.
type Limit uint8

// The limits. The zero value, NoLimit, means that none was reached.
const (
	NoLimit Limit = iota
	LimitStates
	LimitBytes
	LimitDepth
	Stopped // stopped by Options.Progress
)

// String returns the name of the limit.
func (l Limit) String() string {
	switch l {
	case NoLimit:
		return "none"
	case LimitStates:
		return "states"
	case LimitBytes:
		return "bytes"
	case LimitDepth:
		return "depth"
	case Stopped:
		return "stopped"
	}
	return fmt.Sprintf("limit %d", uint8(l))
}

// Progress holds the running counts of an exploration.
type Progress struct {
	Distinct  uint64 // states visited
	Generated uint64 // initial states and successors
	Depth     int    // levels reached; the initial states are level 1
	Queue     uint64 // states visited and not yet expanded
	Bytes     uint64 // memory of the visited set, predecessors, frontier, buffers and model
}

// Stats holds the overall verdict and the counts. Except for Bytes, they do not depend on the
// number of workers.
type Stats struct {
	Progress
	// Verdict is Violated if any result is. Otherwise it is Unknown if any result is, or if there are
	// no properties and the exploration is incomplete. Otherwise it is Holds.
	Verdict  Verdict
	Complete bool  // every reachable state was expanded
	Limit    Limit // why an incomplete exploration stopped; NoLimit if a violation stopped it
	// Orbit holds the counts without symmetry reduction if the model is an [OrbitSizer], and is zero
	// otherwise. With partial-order reduction it covers only the orbits of visited states.
	Orbit Orbit
	// VisitedBytes is the memory of the visited set and the predecessors, without the frontier.
	VisitedBytes uint64
	// Collision bounds the probability of a fingerprint collision. It is 0 if all keys were stored
	// exactly.
	Collision float64
}

// A Report is the result of an exploration.
type Report[S, A any] struct {
	Stats
	Results []Result[S, A] // one per property, in order
}

// A Finding is a Result as text, without the type parameters of its model.
type Finding struct {
	Property string
	Kind     Kind
	Verdict  Verdict
	Err      error
	Actions  []string // the actions of the trace
}

// Findings returns the results as text.
func (r *Report[S, A]) Findings() []Finding {
	fs := make([]Finding, len(r.Results))
	for i, res := range r.Results {
		fs[i] = Finding{
			Property: res.Property, Kind: res.Kind, Verdict: res.Verdict, Err: res.Err,
		}
		if res.Trace != nil {
			for _, a := range res.Trace.Actions() {
				fs[i].Actions = append(fs[i].Actions, fmt.Sprint(a))
			}
		}
	}
	return fs
}

// An Orbit holds counts summed over the orbits of a symmetry.
type Orbit struct{ Distinct, Generated uint64 }

// A Result is the verdict on one property.
type Result[S, A any] struct {
	Property string
	Kind     Kind
	Verdict  Verdict
	Err      error // the error of Check or Step, if violated
	// Trace is the counterexample of an Always or the witness of a Sometimes. For an AlwaysStep its
	// last step is the failing one. It is a shortest path, and among the shortest paths it is the
	// first in action order.
	Trace *Trace[S, A]
}

// A Trace is a path from an initial state.
type Trace[S, A any] struct {
	Init  S
	Steps []Step[S, A]
}

// A Step is an action and the state after it.
type Step[S, A any] struct {
	Action A
	State  S
}

// Last returns the final state of the trace.
func (t *Trace[S, A]) Last() S {
	if len(t.Steps) == 0 {
		return t.Init
	}
	return t.Steps[len(t.Steps)-1].State
}

// Actions lists the actions of the trace.
func (t *Trace[S, A]) Actions() []A {
	as := make([]A, len(t.Steps))
	for i := range t.Steps {
		as[i] = t.Steps[i].Action
	}
	return as
}
