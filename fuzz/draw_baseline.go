package fuzz

import (
	"cmp"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/harness"
)

// A baseline is a run without faults, in which one client invokes a transfer once or twice.
type baseline struct {
	participants int
	amount       int64
}

// baselines are the runs 1 to 4 of each block, so every campaign has them. The seed corpus of
// Target has those that must commit. The last one overdraws its account.
var baselines = [...]baseline{{1, 20}, {2, 20}, {3, 20}, {2, 120}}

// drawBaseline turns a run whose layout is drawn into a baseline run. It has fewer participants
// only if the options or the protocol allow no more.
func (d *drawer) drawBaseline(b baseline) error {
	c, rms := d.config, &d.counts[0]
	participants := min(b.participants, cmp.Or(rms.fixed, rms.most))
	for i := 0; i < layoutAttempts && c.Layout.RMs < participants; i++ {
		if err := d.drawLayout(); err != nil {
			return err
		}
	}
	c.Accounts = cmp.Or(d.Accounts, c.Layout.RMs)
	n := bank.Account(min(participants, c.Layout.RMs, c.Accounts))
	// A refusal is then the last vote, so the others are in doubt and must be told.
	work := bank.Work{From: n, To: 1, Amount: b.amount}
	if n == 3 {
		work.Read, work.ForUpdate = bank.SetOf(2), true
	}
	members := c.MembersOf(work)
	for client := range uint16(max(d.Clients, 1)) {
		for seq := range uint32(cmp.Or(d.Txns, 2)) {
			c.Txns = append(c.Txns, checker.Txn{
				ID: core.TxID{Origin: client + 1, Seq: seq + 1}, RM: pick(d.rng, members),
				Members: members, Work: work,
			})
		}
	}
	d.plan.schedule, d.plan.steps = (*runner).scheduleBaseline, 20*c.Layout.Roles()
	return nil
}

// scheduleBaseline invokes the transfer. If that commits and the client has another, it invokes
// that too, which finds a protocol that commits only once. The liveness phase does the rest.
func (r *runner) scheduleBaseline() {
	for busy := r.do(harness.Begin, 0); busy && r.isRunning(); {
		busy = r.doAny(harness.Sync) || r.doAny(harness.Deliver)
	}
	if r.view.IsIdle() && r.world.Monitor().Outcome(0) == core.Committed {
		r.do(harness.Begin, 0)
	}
}
