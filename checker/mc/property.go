package mc

import (
	"errors"
	"fmt"
)

// ErrProperty says that a property lacks a field that its kind needs, or has one too many.
var ErrProperty = errors.New("mc: bad property")

// A Kind says what a property claims.
type Kind uint8

// The kinds of property.
const (
	Always     Kind = iota + 1 // Check is nil in every reachable state
	AlwaysStep                 // Step is nil for every step from a reachable state
	Sometimes                  // Goal is true in some reachable state
)

// String is the kind in lower case, as messages write it.
func (k Kind) String() string {
	switch k {
	case Always:
		return "always"
	case AlwaysStep:
		return "always step"
	case Sometimes:
		return "sometimes"
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// A Property is a named claim about a model. Its kind says which of the fields are set. The
// functions are called from many goroutines at once.
type Property[S, A any] struct {
	Name string
	Kind Kind

	Check func(s S) error           // Always
	Step  func(s S, a A, t S) error // AlwaysStep: t is Next(s, a)

	// Steps makes an AlwaysStep faster: it tells at once whether Step is nil from s to each of next,
	// and Step is called only if it is not. Steps may be nil.
	Steps func(s S, next []S) bool

	// Stutters is for an AlwaysStep that may be judged with a partial-order reduction. The Reducer
	// must then make sure that if some step fails, one of the explored steps fails too.
	Stutters bool
	Goal     func(s S) bool // Sometimes
}

func (p *Property[S, A]) validate() error {
	if p.Stutters && p.Kind != AlwaysStep {
		return fmt.Errorf("%w: %q sets Stutters, but its kind is not AlwaysStep", ErrProperty, p.Name)
	}
	if p.Steps != nil && p.Kind != AlwaysStep {
		return fmt.Errorf("%w: %q sets Steps, but its kind is not AlwaysStep", ErrProperty, p.Name)
	}
	want := map[Kind][3]bool{ // Check, Step, Goal
		Always:     {true, false, false},
		AlwaysStep: {false, true, false},
		Sometimes:  {false, false, true},
	}
	fields, ok := want[p.Kind]
	if !ok {
		return fmt.Errorf("%w: %q has %v", ErrProperty, p.Name, p.Kind)
	}
	if got := [3]bool{p.Check != nil, p.Step != nil, p.Goal != nil}; got != fields {
		return fmt.Errorf("%w: %q does not have the fields of kind %v", ErrProperty, p.Name, p.Kind)
	}
	return nil
}

// firstFailingStep is the first of the steps from s that fails, and why.
func (p *Property[S, A]) firstFailingStep(s S, actions []A, next []S) (int, error) {
	if p.Steps != nil && p.Steps(s, next) {
		return 0, nil
	}
	for k, a := range actions {
		if err := p.Step(s, a, next[k]); err != nil {
			return k, err
		}
	}
	return 0, nil
}

// A Verdict is what is known of a property, or of all. Only Holds is success.
type Verdict uint8

// The verdicts, from the zero value on.
const (
	Unknown Verdict = iota
	Holds
	Violated
)

// String is the verdict in lower case.
func (v Verdict) String() string {
	switch v {
	case Unknown:
		return "unknown"
	case Holds:
		return "holds"
	case Violated:
		return "violated"
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// MarshalText gives the verdict as it stands in JSON.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }
