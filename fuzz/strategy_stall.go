package fuzz

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// stall runs a workload briskly, except for one transaction, one node, or some kinds of message.
// These move only when nothing else can, so state piles up behind them: open transactions, and
// gaps below finished ones. Faults are spread over the whole run, and find that state.
type stall struct{}

func (stall) suits(d *drawer) bool {
	switch {
	case !d.plan.isPlain() || d.Coverage != nil:
		return false
	case len(d.config.Txns) == 1:
		return d.oneIn(8)
	default:
		return d.rare == longRun || d.oneIn(3)
	}
}

func (stall) apply(d *drawer) {
	c := d.config
	d.plan.schedule, d.plan.steps = (*runner).scheduleStall, 20*c.Layout.Roles()*len(c.Txns)
	if d.Faults&Timeouts != 0 {
		c.Budget[harness.Fire] += 4 + 2*len(c.Txns)
	}
	if d.rare == longRun {
		c.Budget[harness.Die], c.Budget[harness.GiveUp] = 0, 0 // either may end the workload
		if d.Faults&Crashes != 0 {
			c.Budget[harness.Crash] = 32
		}
	}
}

// stalled selects messages. At most one field is set.
type stalled struct {
	tx    core.TxID
	node  core.NodeID
	types uint64 // a seed that selects a quarter of the types
	links uint64 // a seed that selects an eighth of the triples of type, receiver and transaction
}

func (s *stalled) has(m *core.Message, l *core.Layout) bool {
	switch {
	case s.node != 0:
		return l.NodeOf(m.To) == s.node
	case s.links != 0:
		return digest(uint64(m.Type)+uint64(l.NodeOf(m.To))<<40, s.links+m.Tx.Word())%8 == 0
	case s.types != 0:
		return digest(uint64(m.Type), s.types)%4 == 0
	default:
		return m.Tx == s.tx
	}
}

func (r *runner) drawStalled() stalled {
	c := &r.config
	if len(c.Txns) > MaxTxns { // the backlog would make each step slow
		return stalled{}
	}
	switch r.intN(6) {
	case 0:
		return stalled{tx: c.Txns[r.intN(min(len(c.Txns), 2))].ID}
	case 1:
		return stalled{node: r.anyNode()}
	case 2:
		return stalled{types: r.rng.Uint64()}
	case 3, 4:
		return stalled{links: r.rng.Uint64()}
	default:
		return stalled{}
	}
}

// scheduleStall is the scheduler of stall. It ends with faults, when the logs are longest, and then
// may let the stalled messages race with more.
func (r *runner) scheduleStall() {
	w, s := &r.world, r.drawStalled()
	moves := func(i int) bool { return !s.has(&w.InFlight()[i], &r.config.Layout) }
	faultPeriod := 1 + r.plan.steps>>(1+r.intN(5))
	for busy := true; busy && r.isRunning(); {
		if r.oneIn(faultPeriod) {
			r.injectFault()
		}
		busy = r.syncDue() || r.oneIn(32) && r.doAny(harness.Begin) ||
			r.do(harness.Deliver, r.findMessage(moves)) || r.tidyUp(&s) || r.doAny(harness.Begin) ||
			r.isClientWaiting() && r.unblock()
	}
	for range 1 + r.intN(3) {
		// Each restart compacts a part of the log, so a long one needs several.
		n := r.anyNode()
		for range 1 + min(len(r.config.Txns)/4, 8) {
			r.reboot(n)
		}
		r.injectFault()
	}
	if r.oneIn(2) {
		r.plan.steps = w.Steps() + 40
		r.scheduleByWeight()
	}
}

// tidyUp may fire a timer of a transaction that is not stalled, so that it finishes despite faults.
func (r *runner) tidyUp(s *stalled) bool {
	if *s != (stalled{tx: s.tx}) { // any transaction may be stalled
		return false
	}
	i := r.world.Find(harness.Fire, r.rng.Uint32())
	return i >= 0 && r.world.Armed()[i].Tx != s.tx && r.oneIn(2) && r.do(harness.Fire, i)
}

// unblock helps a waiting client. Most likely it needs the newest of the stalled messages.
func (r *runner) unblock() bool {
	newest := -1
	for i := range r.world.InFlight() {
		if newest < 0 || r.view.SentAt(i) > r.view.SentAt(newest) {
			newest = i
		}
	}
	return !r.oneIn(8) && r.do(harness.Deliver, newest) || r.doAny(harness.Fire) ||
		r.doAny(harness.Deliver)
}

func (r *runner) isClientWaiting() bool {
	return slices.ContainsFunc(r.world.Armed(), func(t core.Timer) bool {
		return t.Role.Kind == core.Client
	})
}
