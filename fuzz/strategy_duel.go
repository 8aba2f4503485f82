package fuzz

import (
	"math/rand/v2"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// duel biases a run toward dueling leaders, which preempt each other before any process
// decides. Some bugs need three or four ballots for one transaction, each with a different quorum.
// The messages that would end the duel are therefore delayed: phase 2b, outcomes and
// retransmissions.
type duel struct{}

func (duel) suits(d *drawer) bool {
	return d.plan.isPlain() && d.config.Layout.Leaders > 0 && len(d.config.Txns) == 1 &&
		d.Faults&Timeouts != 0 && !d.oneIn(4)
}

func (duel) apply(d *drawer) {
	rng, c, p := d.rng, d.config, d.plan
	p.steps = 50 + rng.IntN(70)
	p.phaseLength = 6 + rng.IntN(24)
	c.Budget[harness.Die], c.Budget[harness.Cut], c.Budget[harness.GiveUp] = 0, 0, 0
	c.Budget[harness.Fire] = 8 + rng.IntN(24)
	p.weights[harness.Begin] = 100
	p.weights[harness.Sync] = 20 + rng.Uint32N(30)
	p.weights[harness.Fire] = 1 + rng.Uint32N(30)
	for _, t := range []core.MsgType{
		core.MsgPhase2b, core.MsgCommit, core.MsgAbort, core.MsgDone, core.MsgForget,
		core.MsgForgotten, core.MsgRequest, core.MsgQuery,
	} {
		p.late[t] = [...]uint8{0, 12, 15, 15}[rng.IntN(4)]
	}
	p.idle[core.Client], p.idle[core.RM], p.idle[core.Leader] = 15, 12, 14
	if d.Faults&Crashes != 0 && rng.IntN(2) == 0 {
		leader := core.Role{Kind: core.Leader, ID: uint8(1 + rng.IntN(c.Layout.Leaders))}
		p.crashable = core.SetOf(bitOf(c.Layout.NodeOf(leader)))
		c.Budget[harness.Crash] = 1 + rng.IntN(3)
		p.steps += 60
		p.weights[harness.Restart] = 20
		p.trap, p.stop = core.SetOf(uint8(core.MsgPhase2a)), harness.Crash
		p.late[core.MsgPhase2a] = [...]uint8{12, 14, 15}[rng.IntN(3)]
		p.late[core.MsgQuery], p.idle[core.RM] = 0, 0 // a restarted leader must be queried again
	}
}

// nextDuelPhase starts the next phase of a duel, in which at most one leader takes over. It also
// picks a new slow acceptor, which is slow for all messages, only phase 1a, or only phase 2a.
// Without acceptors it picks any node.
func (p *plan) nextDuelPhase(rng *rand.Rand, l *core.Layout) {
	if l.Acceptors == 0 {
		p.slow, p.due = core.SetOf(bitOf(core.NodeID(1+rng.IntN(l.Nodes)))), true
		return
	}
	acc := core.Role{Kind: core.Acceptor, ID: uint8(1 + rng.IntN(l.Acceptors))}
	p.slow, p.due = core.SetOf(bitOf(l.NodeOf(acc))), true
	p.slowTypes = [...]core.Set{
		0, core.SetOf(uint8(core.MsgPhase1a)), core.SetOf(uint8(core.MsgPhase2a)),
	}[rng.IntN(3)]
}
