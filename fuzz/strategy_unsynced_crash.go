package fuzz

import "paxoscommit/harness"

// unsyncedCrash crashes a node between a send and its sync, and restarts it at once. The message
// may then announce what its sender no longer knows.
type unsyncedCrash struct{}

func (unsyncedCrash) suits(d *drawer) bool {
	return d.config.Budget[harness.Crash] > 0 && d.oneIn(2)
}

func (unsyncedCrash) apply(d *drawer) { d.plan.unsyncedCrash = true }

// crashUnsynced may reboot a node that has sent a message to another node in the last step, and
// has unsynced writes. It does not follow a sync, whose messages did wait.
func (r *runner) crashUnsynced() {
	l, sent := &r.config.Layout, r.world.New()
	for i := range sent {
		if n := l.NodeOf(sent[i].From); r.view.Unsynced().Has(n) && n != l.NodeOf(sent[i].To) {
			if r.oneIn(2) {
				r.reboot(n)
			}
			return
		}
	}
}
