package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/harness"
)

// lateJoins biases a run toward participants that join after the first one has stopped waiting
// for them.
type lateJoins struct{}

func (lateJoins) suits(d *drawer) bool {
	return d.config.Layout.Registrars > 0 && d.Faults&Timeouts != 0 && d.oneIn(2)
}

func (lateJoins) apply(d *drawer) {
	rng, c, p := d.rng, d.config, d.plan
	p.late[core.MsgEnlist] = [...]uint8{0, 12, 15, 15}[rng.IntN(4)]
	p.late[core.MsgJoin] = [...]uint8{0, 0, 12, 14}[rng.IntN(4)]
	p.late[core.MsgQuery], p.idle[core.Client], p.idle[core.RM] = 15, 15, 0
	c.Budget[harness.Fire] = max(c.Budget[harness.Fire], 1+rng.IntN(4))
	p.weights[harness.Begin], p.weights[harness.Fire] = 100, 4+rng.Uint32N(16)
}
