package explore

import (
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// Variant holds what a model of the portfolio may have, but no flag offers.
//
// Not for users: only this module needs it, and it may change.
type Variant struct {
	// Colocated accepts a layout in which roles share a node. It disables symmetry reduction.
	Colocated bool
	// Lazy skips the static analysis, which can cost more than it saves if roles share a node.
	Lazy bool
	// FreeRetries lets resource managers retransmit without a budget, so that every leader and every
	// acceptor hears from them.
	FreeRetries bool
	// Patient makes the liveness check reject a needless abort or takeover; see core.Patient. The
	// model must have no fault budget but timeouts.
	Patient bool
	// Loses reports whether a message between nodes never arrives. This is a bound: it removes runs.
	Loses func(*core.Message) bool
}

// Explore is the function Explore for a variant of a built-in protocol's model. It omits the
// admission check, and does not shorten a counterexample.
func (v Variant) Explore(c Config, o mc.Options) (*Report, error) {
	c.variant = v
	_, r, err := search(&c, o)
	return r, err
}

// isFreeRetry reports whether Variant.FreeRetries exempts an action of p from its budget. Such an
// action only sends messages.
func (m *model) isFreeRetry(p *part, a *harness.Action) bool {
	return m.cfg.variant.FreeRetries && budgetOf(a) == timeout && a.Timer.Role.Kind == core.RM &&
		m.compute(p, a, nil).next == p.number
}

// onlyRetries reports whether a step is such an action. The reductions treat it as a reply.
func (m *model) onlyRetries(s *state, a *step) bool {
	return m.cfg.variant.FreeRetries && a.has(isLocal) && a.budget == free && a.next == s.parts[a.node]
}
