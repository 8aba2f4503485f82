package mc

import (
	"errors"
	"fmt"
)

// ErrProperty means that the fields of a property do not match its kind.
var ErrProperty = errors.New("mc: bad property")

// A Kind is the form of a property.
type Kind uint8

// The kinds of property.
const (
	Always     Kind = iota + 1 // Check returns nil in every reachable state
	AlwaysStep                 // Step returns nil for every step from a reachable state
	Sometimes                  // Goal returns true in some reachable state
)

// String returns the kind in lower case.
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

// A Property is a named claim about a model. Its kind determines which fields are set. The
// functions are called concurrently.
type Property[S, A any] struct {
	Name string
	Kind Kind

	Check func(s S) error           // Always
	Step  func(s S, a A, t S) error // AlwaysStep: t is Next(s, a)

	// Steps is an optional fast path for an AlwaysStep. It reports whether Step returns nil from s to
	// every state in next. Step is called only if Steps returns false.
	Steps func(s S, next []S) bool

	// Stutters allows partial-order reduction for an AlwaysStep. The Reducer must then guarantee that
	// if any transition fails, an explored one fails too.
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

// firstFailingStep returns the index and the error of the first failing transition from s.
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

// A Verdict is the result for one property or for all. Only Holds is success.
type Verdict uint8

// The verdicts. Unknown is the zero value.
const (
	Unknown Verdict = iota
	Holds
	Violated
)

// String returns the verdict in lower case.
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

// MarshalText returns the verdict as it appears in JSON.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }
