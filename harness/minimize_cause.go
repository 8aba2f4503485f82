package harness

import "paxoscommit/checker"

// isSymptom tells whether a property is often broken only because another one was broken before.
// Suppose that a process announces a decision before that is on disk. If the node crashes at once,
// Durability is broken, which is the cause. If it crashes later, only the clients see a
// contradiction, which is an effect.
func isSymptom(p checker.Property) bool {
	return p == checker.Consistency || p == checker.Linearizability || p == checker.NonBlocking
}

// maxCause is how many steps of a run Cause looks at.
const maxCause = 64

// Cause looks for the cause of a violation that Minimize has made short. It crashes a node after
// each step of s, the fair end included, until that breaks a property that is no mere effect. It
// returns the schedule that shows this. If it finds none, or if the budget of faults has no
// crashes, it returns s.
func Cause(s *Schedule, faults Budget, budgetReplays int) *Schedule {
	if !isSymptom(s.Expect) || faults[Crash] == 0 {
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
			if after.try(&crash); after.Violation() == nil || isSymptom(after.Violation().Property) {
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
