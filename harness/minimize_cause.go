package harness

import "paxoscommit/checker"

// isSymptom reports whether a violation of p is often the symptom of an earlier bug. Suppose that a
// process announces a decision before it is durable. An immediate crash violates Durability, which
// is the root cause. A later crash appears only as contradictory responses to clients.
func isSymptom(p checker.Property) bool {
	return p == checker.Consistency || p == checker.Linearizability || p == checker.NonBlocking
}

// maxCause is the number of steps that Cause examines.
const maxCause = 64

// Cause searches for the root cause of a minimized violation. It tries a crash of each node after
// each step of s, including the liveness phase, until one violates a property that is more than a
// symptom, such as Durability. It returns the minimized schedule of that violation. It returns s if
// there is none, or if the faults budget allows no crash.
func Cause(s *Schedule, faults Budget, budgetReplays int) *Schedule {
	if !isSymptom(s.Expect) || faults[Crash] == 0 || s.Config.probes {
		return s
	}
	cause := &Schedule{Config: s.Config}
	ReplaySteps(s, func(step *Step) {
		if step.Taken && step.Action.Type != Settle && len(cause.Actions) < maxCause {
			cause.Actions = append(cause.Actions, Line{Action: step.Action})
		}
	})
	c := s.Config
	c.Budget = c.Timing.AnyFaults()
	w, after := NewWorld(&c), NewWorld(&c)
	for n := 0; w.Violation() == nil; n++ {
		for i := range c.Layout.Nodes {
			crash := Action{Type: Crash, Node: nodeAt(i)}
			after.CopyFrom(w)
			after.try(&crash)
			if after.Violation() == nil || isSymptom(after.Violation().Property) {
				continue
			}
			cause.Expect, cause.Config.Budget = after.Violation().Property, faults
			cause.Actions = append(cause.Actions[:n], Line{Action: crash})
			cause, _ = Minimize(cause, budgetReplays)
			return cause
		}
		if n == len(cause.Actions) {
			break
		}
		w.try(&cause.Actions[n].Action)
	}
	return s
}
