package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/harness"
)

// cascade crashes one node after another, each just as it has made a new state durable. The others
// must go on without knowing that state, and the node may return with it when the next one fails.
type cascade struct{}

func (cascade) suits(d *drawer) bool {
	if !d.plan.isPlain() || len(d.config.Txns) > 1 || d.Faults&Crashes == 0 || d.Coverage != nil {
		return false
	}
	return d.Synchronous && d.oneIn(2) || d.oneIn(6) // synchronous runs have no recoveries
}

func (cascade) apply(d *drawer) {
	c, p := d.config, d.plan
	p.cascade, p.steps = true, 50+10*c.Layout.Roles()
	c.Budget[harness.Crash] = 3
	p.weights[harness.Begin] = 60
	for t := range harness.ActionType(harness.NumActionTypes) {
		if t.IsFault() {
			p.weights[t] = 0
		}
	}
	if d.Faults&Timeouts != 0 {
		c.Budget[harness.Fire] = 12
	}
	p.weights[harness.Sync], p.weights[harness.Restart] = 60, 0
	p.weights[harness.Fire] = 4
	if d.Synchronous { // a timer cannot fire too early
		p.weights[harness.Fire] = 60
	}
}

// syncAndCrash syncs the log of a node, and usually crashes the node, before or after the waiting
// messages leave. Most votes are spared, because without them every recovery aborts.
func (r *runner) syncAndCrash(i int) {
	n := core.NodeID(i + 1)
	log, _ := r.view.Log(n)
	isVoting := len(log) == 0 || log[len(log)-1].Type == core.RecordVote || !r.haveAllVoted()
	if r.view.HasJustCrashed(n) || r.usually(isVoting) {
		r.execute(harness.Sync, i)
		return
	}
	// A node usually takes an outcome down with it, and an earlier victim returns to contradict it.
	// Any other state usually reaches some nodes first.
	knowsOutcome, earlier := r.view.IsInformed(n), r.world.Find(harness.Restart, r.rng.Uint32())
	if !r.usually(knowsOutcome) || !r.do(harness.CrashKeep, i) {
		r.execute(harness.Sync, i)
		r.do(harness.Crash, i)
	}
	if r.usually(knowsOutcome) {
		r.do(harness.Restart, earlier)
	}
}

// usually returns its argument four times out of five.
func (r *runner) usually(b bool) bool { return b != r.oneIn(5) }
