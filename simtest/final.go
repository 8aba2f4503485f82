package simtest

import (
	"slices"
	"strings"
	"time"
)

// failsFinalAssertion reports whether the test itself failed the run after a client's last request.
func (r *result) failsFinalAssertion() bool {
	return r.failedIn.hasEnded &&
		(r.Rule == ruleTest || r.Rule == ruleCleanup || strings.HasPrefix(r.Rule, ruleErrorf))
}

// finalRequests returns the requests that minimization must keep: the last of each client, if a
// final assertion failed. Without them that assertion would run during the faults, or on a broken
// connection, where a correct service fails it too.
func (r *result) finalRequests() []request {
	if !r.failsFinalAssertion() {
		return nil
	}
	all := plan{only: r.requests}
	return slices.DeleteFunc(slices.Clone(r.requests), all.hasAfter)
}

const earlyAssertion = `This may not be a bug: the plan passes if the clients wait another minute.
If the service finishes its work in the background, sleep after Next has returned false.`

// passesLater reports whether a plan passes if its final assertions run a minute later.
func (c *campaign) passesLater(p plan) bool {
	p.Linger = time.Minute
	r, err := c.run(p, false)
	return err == nil && r.Rule == ""
}
