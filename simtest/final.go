package simtest

import (
	"slices"
	"strings"
	"time"
)

// A minimized plan ends the loop of a client after its last listed request. An assertion after that
// loop would then run during the faults, or on a broken connection, where a correct service fails
// it too. So if a test may have such an assertion, each client keeps its last request.

// activity changes when a client calls a process, sleeps, or reports a failure.
type activity struct {
	at          time.Duration
	errorfCalls int64
}

func (w *World) activity() activity { return activity{w.sim.Since(), w.errorfCalls.Load()} }

// failsAssertion reports whether the user's code failed the run, by a call or by ending the child.
func (r *result) failsAssertion() bool {
	return r.Rule == ruleTest || r.Rule == ruleCleanup || strings.HasPrefix(r.Rule, ruleErrorf) ||
		!r.hasVerdict
}

// failsFinalAssertion reports whether that happened after a client's last request.
func (r *result) failsFinalAssertion() bool { return r.failedIn.hasEnded && r.failsAssertion() }

// finalRequests returns the requests that the minimization of a failure must keep.
func finalRequests(failed, faultFree result) []request {
	// After one call of t.Error, no further one can be noticed.
	mayAssert := failed.Rule == ruleTest || failed.failsFinalAssertion() ||
		failed.worksAfterLoop || faultFree.worksAfterLoop
	if !mayAssert {
		return nil
	}
	all := plan{only: slices.Clone(failed.requests)}
	for _, q := range faultFree.requests {
		// A client that t.Fatal or a panic has stopped will get this far after the fix.
		wasStopped := slices.Contains(faultFree.ended, q.client) &&
			!slices.Contains(failed.ended, q.client)
		if wasStopped && !slices.Contains(failed.requests, q) {
			all.only = append(all.only, q)
		}
	}
	return slices.DeleteFunc(slices.Clone(all.only), all.hasAfter)
}

const earlyAssertion = `This may not be a bug: the plan passes if the clients wait another minute.
If the service finishes its work in the background, sleep after Next has returned false.`

// passesLater reports whether a plan passes if its final assertions run a minute later.
func (c *campaign) passesLater(p plan) bool {
	p.Linger = time.Minute
	r, err := c.run(p, false)
	return err == nil && r.Rule == ""
}
