package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/fuzz/internal/spelling"
)

// sampleRuns is the number of runs from which a runner learns how records are spelled.
const sampleRuns = 256

// meaningOf returns the value and the ballots in a record.
func (r *runner) meaningOf(record *core.Record) spelling.Meaning {
	if !spelling.IsOwn(record) {
		return spelling.BuiltIn(record)
	}
	if r.records.Reader == nil && !r.learnSpelling() {
		return spelling.Meaning{}
	}
	return r.records.Read(record)
}

// ownRecords is what a runner knows about the records of a protocol's own.
type ownRecords struct {
	*spelling.Reader // nil until the sample is complete
	sample           spelling.Sample
	sampled          uint64 // runs
}

// learnSpelling samples the same runs for every seed and worker, so a run's path still determines
// it. They are not checked. It returns false if it is stopped, and the next call continues.
func (r *runner) learnSpelling() bool {
	own, sampler := &r.records, r.newSampler()
	for ; own.sampled < sampleRuns; own.sampled++ {
		if sampler.resetTo(own.sampled) != nil || !sampler.plan.guided && !sampler.plan.minorities {
			continue
		}
		sampler.config.Stop = &r.stop
		sampler.schedule(path{root: own.sampled}, nil)
		if r.stop.Load() {
			return false
		}
		for n := range sampler.config.Layout.Nodes {
			log, _ := sampler.view.Log(core.NodeID(n + 1))
			own.sample.Add(log)
		}
	}
	*own = ownRecords{Reader: own.sample.Learn()}
	return true
}
