package fuzz

import (
	"context"

	"paxoscommit/checker"
	"paxoscommit/harness"
	"paxoscommit/internal/observed"
)

// sampleGaps returns what a target does not check. Its inputs run in other processes, perhaps
// forever, so it judges by the beginnings of a few runs. It returns nil if one of them fails,
// because an input then reports that.
func (o *Options) sampleGaps(ctx context.Context) (gaps []observed.Gap) {
	r := newRunner(o).newSampler()
	defer r.stopWith(ctx)()
	interrupt := func(harness.Action) {
		if r.world.Steps() >= contractSteps || ctx.Err() != nil {
			r.stop.Store(true)
		}
	}
	var seen observed.Set
	gaps = seen.Gaps(o.Protocol)
	for i := uint64(0); i < RunsOfInput && len(gaps) > 0 && ctx.Err() == nil; i++ {
		r.stop.Store(false)
		if v, err := r.simulate(path{root: i}, interrupt); err != nil || v == checker.Violated {
			return nil
		}
		seen.Add(r.world.Monitor().Observed())
		gaps = seen.Gaps(o.Protocol)
	}
	return gaps
}
