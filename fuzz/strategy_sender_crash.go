package fuzz

import "paxoscommit/harness"

// senderCrash crashes the senders of a random subset of the message types. Several nodes then fail
// at the same point of the protocol, which independent crashes seldom do.
type senderCrash struct{}

func (senderCrash) suits(d *drawer) bool {
	return d.config.Budget[harness.Crash] > 0 && d.plan.trap == 0 && !d.plan.cascade && d.oneIn(3)
}

func (senderCrash) apply(d *drawer) {
	d.plan.senderCrash = true
	d.plan.weights[harness.Crash], d.plan.weights[harness.CrashKeep] = 0, 0
	d.config.Budget[harness.Crash]++
	if d.Faults&Timeouts != 0 { // the others should notice, and act before the restart
		d.config.Budget[harness.Fire] += 4
		d.plan.weights[harness.Fire] += 8
		d.plan.weights[harness.Restart] = 1 + d.rng.Uint32N(6)
	}
}

// crashSender crashes a node that has sent such a message to another node in the last step. Only
// the weighted scheduler leaves it down for a while.
func (r *runner) crashSender() {
	l, sent := &r.config.Layout, r.world.New()
	for i := range sent {
		m := &sent[i]
		n := l.NodeOf(m.From)
		if n == l.NodeOf(m.To) || r.plan.customTypeBits(m.Type)>>16%4 != 0 {
			continue
		}
		if !r.oneIn(4) && r.do(harness.Crash, int(n)-1) && r.plan.schedule != nil {
			r.do(harness.Restart, int(n)-1)
		}
		return
	}
}
