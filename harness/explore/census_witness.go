package explore

import (
	"errors"
	"fmt"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/harness"
)

// errCounted means that a census counts a state as blocked or split.
var errCounted = errors.New("explore: counted")

// Example returns a schedule that leads to a state which a census with this failure counts as
// blocked or split. No other way there takes fewer steps of the model. The schedule expects
// Consistency to break if the state is split, and NonBlocking if a process has died. In a partition
// it expects nothing, because at the end of the partition the blocked processes learn the outcome
// after all. Instead it goes on fairly for as long as anything happens.
//
// It returns nil if there is no such state, or none was found within the limits. Errors are those
// of TakeCensus, and ErrDisagree.
//
// Not for users: only this module needs it, and it may change.
func Example(c *Config, f Failure, o mc.Options) (*harness.Schedule, error) {
	k, err := newCensusModel(c, []Failure{f}, &o)
	if err != nil || k.halted != mc.NoLimit {
		return nil, err
	}
	r, err := mc.Explore(k, []mc.Property[censusState, step]{{
		Name: "not counted", Kind: mc.Always, Check: func(s censusState) error {
			if split, blocked := k.classify(s); split || blocked != [2]bool{} {
				return errCounted
			}
			return nil
		},
	}}, k.untilFailed(o))
	if err = errors.Join(err, k.Err()); err != nil || r.Results[0].Trace == nil {
		return nil, err
	}
	return k.show(r.Results[0].Trace)
}

// show turns the way to a counted state into a schedule that shows why it is counted.
func (k *censusModel) show(t *mc.Trace[censusState, step]) (*harness.Schedule, error) {
	last := t.Last()
	split, _ := k.classify(last)
	then := settle
	switch {
	case split:
		then = nothing
	case last.failed != 0 && len(k.cuts[last.failed-1]) > 0:
		then = continueWithFaults
	}
	plain := mc.Trace[state, step]{Init: t.Init.state}
	for _, s := range t.Steps {
		plain.Steps = append(plain.Steps, mc.Step[state, step]{Action: s.Action, State: s.State.state})
	}
	k.cfg.Timing = k.timing
	actions, v := k.path(&plain, then)
	s := &harness.Schedule{Config: k.cfg.Config}
	s.Config.Budget = harness.Budget{}
	want := [...]checker.Property{
		nothing: checker.Consistency, settle: checker.NonBlocking, continueWithFaults: checker.NoProperty,
	}[then]
	if v != nil {
		s.Expect = v.Property
	}
	if s.Expect != want {
		return nil, fmt.Errorf("%w: %v", ErrDisagree, v)
	}
	for _, a := range actions {
		s.Actions = append(s.Actions, harness.Line{Action: a})
	}
	return s, nil
}
