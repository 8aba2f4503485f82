package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/harness"
)

// contention biases a run toward clients that observe each other's writes. Most client messages
// are delayed, so that operations overlap without lock conflicts. Participants forget transactions
// late and out of order. Runs with many transactions are longer, and most have few faults.
type contention struct{}

func (contention) suits(d *drawer) bool {
	return d.plan.schedule == nil && len(d.config.Txns) > 1
}

func (contention) apply(d *drawer) {
	rng, c, p := d.rng, d.config, d.plan
	p.remote = rng.IntN(4) != 0
	if len(c.Txns) < 4 {
		return
	}
	p.steps = len(c.Txns) * (20 + rng.IntN(40))
	if rng.IntN(4) != 0 {
		c.Budget[harness.Die], c.Budget[harness.Cut], c.Budget[harness.GiveUp] = 0, 0, 0
		c.Budget[harness.Crash] = min(c.Budget[harness.Crash], 1)
		c.Budget[harness.Fire] = min(c.Budget[harness.Fire], 2)
	}
	p.weights[harness.Begin], p.weights[harness.Sync], p.weights[harness.Fire] = 20, 40, 2
	p.slow = 0
	for _, t := range []core.MsgType{core.MsgDone, core.MsgForget, core.MsgForgotten} {
		p.late[t] = [...]uint8{0, 12, 14, 15}[rng.IntN(4)]
	}
}
