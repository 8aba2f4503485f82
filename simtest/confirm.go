package simtest

import (
	"slices"

	"paxoscommit/internal/simtime"
)

// A real process never returns from the call of package os in which it crashes, but Go cannot stop
// a goroutine there. Each substitute misleads some test:
//
//   - If the call succeeds, the test can remember a save that the next incarnation lacks.
//   - If the goroutine ends, it can leave a global mutex locked, and its deferred calls run.
//   - If the call fails, the test can ignore the error, or undo the first half of a dual write.
//
// The first run uses the first substitute. If it fails, two reruns use the others, in this order,
// because the end of the goroutine is closest to a real crash.

// confirm returns the result of a plan whose first run has failed after such a crash.
//
// The plan passes if the first trusted rerun passes. It fails if no trusted rerun passes, and one
// of them violates the same rule as another run.
//
// Any other result is unknown, and violates ruleUnconfirmed.
func confirm(p plan, first result, run func(plan) (result, error)) (result, error) {
	runs := []result{first}
	var trusted []string // the rule that each trusted rerun violates; "" if it passes
	for _, substitute := range []simtime.DeadWrites{simtime.KillWriters, simtime.FailWrites} {
		p.DeadWrites = substitute
		rerun, err := run(p)
		if err != nil {
			return result{}, err
		}
		rerun.wasRepeated = true
		runs = append(runs, rerun)
		if !isTrusted(p, first, rerun) {
			continue
		}
		if len(trusted) == 0 && rerun.Rule == "" {
			return rerun, nil
		}
		trusted = append(trusted, rerun.Rule)
	}
	if !slices.Contains(trusted, "") {
		if isSetupError(first.Rule) { // it is unknown anyway, and has a better explanation
			return first, nil
		}
		for i, r := range runs {
			agrees := func(other result) bool { return other.Rule == r.Rule }
			if slices.Contains(trusted, r.Rule) && slices.ContainsFunc(runs[i+1:], agrees) {
				return r, nil
			}
		}
	}
	first.Rule, first.Text = ruleUnconfirmed, unconfirmed+first.Text
	return first, nil
}

// isTrusted reports whether the result of a rerun cannot be an artifact of its substitute.
func isTrusted(p plan, first, rerun result) bool {
	switch {
	case isHang(rerun.Rule) && rerun.Rule != first.Rule: // both can leave a global mutex locked
		return false
	case p.DeadWrites == simtime.KillWriters: // such a mutex can also prevent the failure
		return rerun.Rule != "" || !mayHaveHung(p, first, rerun)
	default: // the test can ignore the error, and remember the save
		return !rerun.failsAssertion()
	}
}

const unconfirmed = "the result is unknown, because the failure below depends on what a process " +
	"does after its crash in a call of package os: keep state that outlives the crash in a client " +
	"or in another process, and release global locks with defer\n\n"

// isHang reports whether a lock that stays held can violate a rule.
func isHang(rule string) bool {
	return slices.Contains([]string{
		ruleProcessesRecover, ruleClientsRecover, ruleRequestsEnd, ruleShutdown, ruleStall,
	}, rule)
}

// mayHaveHung reports whether a rerun may have passed only because a process waited for the lock of
// a killed goroutine: it sent less than in the first run, and nothing required it to recover.
func mayHaveHung(p plan, first, rerun result) bool {
	if p.only == nil && len(rerun.Operations) > 0 {
		return false
	}
	return slices.ContainsFunc(rerun.writers, func(name string) bool {
		return rerun.Events["send "+name] < first.Events["send "+name]
	})
}
