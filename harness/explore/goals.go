package explore

import (
	"slices"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// judgeGoals gives a complete search without a counterexample its verdict. A goal that no state
// reaches is a violation only if the budgets cannot be the cause. For example, group commit needs a
// timeout, so a model without one is merely vacuous.
func (m *model) judgeGoals(r *Report) {
	may := func(b budget) bool { return m.activity.mostSpent(b) > 0 }
	untested := map[string]bool{
		aborted: !may(refusal) && !may(takeover), subset: !may(timeout), tooLate: !may(timeout),
	}
	r.Results = slices.DeleteFunc(r.Results, func(f mc.Finding) bool {
		return f.Verdict == mc.Violated && untested[f.Property]
	})
	s, v, needsTimer := m.runFaultFree()
	r.Verdict = mc.Holds
	for i := range r.Results {
		f := &r.Results[i]
		isUnreached := f.Verdict == mc.Violated
		switch {
		case f.Property == committed && v != nil && (isUnreached || v.Property == checker.Validity):
			s.Expect = v.Property
			f.Verdict, r.Schedule, r.Violation = mc.Violated, s, v
		case isUnreached && (needsTimer || f.Property == aborted):
			f.Verdict = mc.Unknown
		}
		if f.Verdict != mc.Holds && r.Verdict != mc.Violated {
			r.Verdict = f.Verdict
		}
	}
}

// runFaultFree runs the first transaction alone and without faults. It returns the schedule, its
// violation if any, and whether a timer had to fire.
func (m *model) runFaultFree() (s *harness.Schedule, v *checker.Violation, needsTimer bool) {
	client := core.Role{Kind: core.Client, ID: 1}
	s = m.scheduleOf([]harness.Action{{Type: harness.Begin, Role: client}, {Type: harness.Settle}})
	r := harness.ReplaySteps(s, func(step *harness.Step) {
		needsTimer = needsTimer || step.Action.Type == harness.Fire
	})
	return s, r.Violation, needsTimer
}
