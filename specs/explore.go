package specs

import (
	"errors"
	"fmt"

	"paxoscommit/checker/mc"
)

// errSpec reports an unknown specification, or one that does not support the configuration.
var errSpec = errors.New("specs: no such specification")

// The names of the specifications.
const (
	SpecTCommit     = "tcommit"
	SpecTwoPhase    = "two-phase"
	SpecPaxosCommit = "paxos-commit"
	SpecBundled     = "bundled-paxos-commit"
)

// Names lists the specifications.
func Names() []string { return []string{SpecTCommit, SpecTwoPhase, SpecPaxosCommit, SpecBundled} }

// HasBallots reports whether a specification has acceptors and ballots.
func HasBallots(spec string) bool { return spec == SpecPaxosCommit || spec == SpecBundled }

// A Config is a specification and the sizes of its constants.
type Config struct {
	Spec      string `json:"spec"`
	RMs       int    `json:"rms"`
	Acceptors int    `json:"acceptors,omitempty"` // 0 unless HasBallots
	Ballots   int    `json:"ballots,omitempty"`   // {0..Ballots-1}; 0 unless HasBallots
	Symmetry  bool   `json:"symmetry,omitempty"`  // two-phase only: symmetry reduction over the RMs
}

// String returns the configuration in the form of command-line flags.
func (c Config) String() string {
	s := fmt.Sprintf("%s rms=%d", c.Spec, c.RMs)
	if HasBallots(c.Spec) {
		s += fmt.Sprintf(" acceptors=%d ballots=%d", c.Acceptors, c.Ballots)
	}
	if c.Symmetry {
		s += " symmetry"
	}
	return s
}

// Explore model-checks a specification with all its properties. It returns [ErrSize], or an error
// if the specification is unknown or does not support symmetry, acceptors or ballots.
func Explore(c Config, o mc.Options) (mc.Stats, []mc.Finding, error) {
	if c.Symmetry && c.Spec != SpecTwoPhase {
		return mc.Stats{}, nil, fmt.Errorf("%w with symmetry: %q", errSpec, c.Spec)
	}
	if !HasBallots(c.Spec) && (c.Acceptors != 0 || c.Ballots != 0) {
		return mc.Stats{}, nil, fmt.Errorf("%w with acceptors and ballots: %q", errSpec, c.Spec)
	}
	switch c.Spec {
	case SpecTCommit:
		m, err := newTCommit(c.RMs)
		if err != nil {
			return mc.Stats{}, nil, err
		}
		return explore(m, m.Properties(), o)
	case SpecTwoPhase:
		m, err := newTwoPhase(c.RMs)
		if err != nil {
			return mc.Stats{}, nil, err
		}
		if c.Symmetry {
			return explore(twoPhaseSymmetric{m}, m.Properties(), o)
		}
		return explore(m, m.Properties(), o)
	case SpecPaxosCommit:
		m, err := newPaxosCommit(c.RMs, c.Acceptors, c.Ballots)
		if err != nil {
			return mc.Stats{}, nil, err
		}
		return explore(m, m.Properties(), o)
	case SpecBundled:
		m, err := newBundled(c.RMs, c.Acceptors, c.Ballots)
		if err != nil {
			return mc.Stats{}, nil, err
		}
		return explore(m, m.Properties(), o)
	}
	return mc.Stats{}, nil, fmt.Errorf("%w: %q", errSpec, c.Spec)
}

func explore[S, A any](
	m mc.Model[S, A], ps []mc.Property[S, A], o mc.Options,
) (mc.Stats, []mc.Finding, error) {
	r, err := mc.Explore(m, ps, o)
	return r.Stats, r.Findings(), err
}
