package fuzz

import (
	"cmp"
	"context"
	"iter"

	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/internal/admission"
)

// contractRuns is the number of runs in which Admit tests the machine contract.
const contractRuns = 200

// Admit validates the options and runs the admission check, which rejects a protocol that breaks
// the contract of core.Machine or misdeclares an optional method. It stops early if ctx is done.
//
// Not for users: only this module needs it, and it may change.
func (o *Options) Admit(ctx context.Context) error {
	if err := o.validate(); err != nil {
		return err
	}
	return admission.Check(o.Protocol, func(p core.Protocol) iter.Seq[*harness.Schedule] {
		sampled := *o
		sampled.Protocol, sampled.Coverage = p, nil
		return sampled.smallRuns(ctx)
	})
}

// smallRuns executes the first runs of a campaign, and yields their schedules. It leaves their
// verdicts and errors to the campaign.
func (o *Options) smallRuns(ctx context.Context) iter.Seq[*harness.Schedule] {
	return func(yield func(*harness.Schedule) bool) {
		r := newRunner(o)
		defer context.AfterFunc(ctx, func() { r.stop.Store(true) })()
		for i := range min(cmp.Or(o.CheckRuns, contractRuns), contractRuns) {
			if rarityOf(o.Seed, i) != usual {
				continue // comparing keys after each step of a large run would take seconds
			}
			s := &harness.Schedule{}
			_, err := r.simulate(path{root: i}, func(a harness.Action) {
				s.Actions = append(s.Actions, harness.Line{Action: a})
			})
			s.Config = r.config
			if !yield(s) || err != nil || ctx.Err() != nil {
				return
			}
		}
	}
}
