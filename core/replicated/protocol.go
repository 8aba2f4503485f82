package replicated

import "paxoscommit/core"

// Protocol is two-phase commit between groups of replicas.
type Protocol struct{}

// Name returns replicated-2pc.
func (Protocol) Name() string { return "replicated-2pc" }

// Options returns the names of the bits of core.Layout.Options: there are none.
func (Protocol) Options() []string { return nil }

// Patient declares that message loss alone aborts no transaction; see core.Patient.
func (Protocol) Patient() {}

// Limits requires at least one resource manager, one transaction manager and one replica of each.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1, Replicas: 1}, core.Sizes{
		RMs: core.MaxRMs, TMs: 1, Replicas: core.MaxReplicas,
	}
}

// Validate accepts every layout within Limits that has each role on a node.
func (p Protocol) Validate(l *core.Layout) error { return l.Suits(p) }

// New returns a state machine. Call Reset before use.
func (Protocol) New() core.Machine { return core.NewProcess(&rules{}) }
