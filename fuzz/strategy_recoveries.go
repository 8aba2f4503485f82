package fuzz

import (
	"cmp"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// recoveries interrupts a commit, and then lets different quorums try to finish it, one after
// another. A quorum protocol is safe only if each such attempt respects what the earlier ones have
// left behind.
//
// A round begins with a timeout, or resumes a message of an earlier round. It proceeds in waves,
// each of which is one message delay, so that it can end between any two phases of a protocol of
// any size. Messages that a round does not deliver stay in flight. Nodes reboot between rounds.
type recoveries struct{}

func (recoveries) suits(d *drawer) bool {
	if d.Faults&Timeouts == 0 || d.Synchronous || d.Coverage != nil {
		return false
	}
	c, l := d.config, &d.config.Layout
	switch group := max(c.Txns[0].Members.Len(), cmp.Or(l.Acceptors, l.Leaders), l.Replicas); {
	case len(c.Txns) > 2:
		return false
	case len(c.Txns) == 2, group < 3: // smaller groups have only one majority
		return d.oneIn(5)
	case c.Txns[0].Optional != 0: // leaves runs for lateJoins
		return d.oneIn(3)
	default:
		return !d.oneIn(4)
	}
}

func (recoveries) apply(d *drawer) {
	c := d.config
	d.plan.schedule, d.plan.steps = (*runner).scheduleRecoveries, 25+8*c.Layout.Roles()
	if !c.Layout.LateBallots && !d.oneIn(4) {
		c.InLog = false // it doubles the cost of a run with many reboots
	}
	d.plan.slowDatabases = d.oneIn(6)
	c.Budget[harness.Fire] = 32
	c.Budget[harness.Crash] *= 3
	c.Budget[harness.Duplicate] *= 2
}

// A round is a part of a run in which only a quorum communicates.
type round struct {
	starter, peer core.Role                   // always in the quorum
	absent        [core.NumRoleKinds]core.Set // roles outside the quorum: see seat
	since         int                         // messages sent before this step are stale
	writer        core.NodeID                 // one of the last nodes that logged what it received
}

// seat returns the number of a role among those that can form a quorum with it.
func seat(r core.Role) uint8 { return cmp.Or(r.Replica, r.ID) }

func (q *round) has(r core.Role) bool { return !q.absent[r.Kind].Has(seat(r)) }

// scheduleRecoveries is the scheduler of recoveries.
func (r *runner) scheduleRecoveries() {
	r.beginCommit()
	for idle := 0; r.isRunning() && idle < 4; {
		r.doAny(harness.Begin)
		q, ok := r.startRound()
		if !ok {
			idle++
			continue
		}
		r.playRound(&q)
		if r.oneIn(2) {
			r.reboot(cmp.Or(q.writer, r.anyNode()))
		}
		if r.oneIn(8) {
			r.injectFault()
		}
	}
}

// beginCommit plays the fault-free protocol for a few waves, usually until about the last vote.
func (r *runner) beginCommit() {
	var all round
	r.doAny(harness.Begin)
	if r.oneIn(16) {
		return
	}
	for untilVoted := !r.oneIn(8); untilVoted && !r.haveAllVoted(); {
		untilVoted = r.wave(&all, false)
	}
	for more := true; more; {
		more = r.wave(&all, r.oneIn(4)) && r.oneIn(2)
	}
}

// haveAllVoted reports whether the participants of the first transaction have announced their
// votes. Before that, any recovery aborts.
func (r *runner) haveAllVoted() bool {
	for s := r.config.Txns[0].Must(); s != 0; s &= s - 1 {
		if vote, _ := r.world.Monitor().RMState(0, s.First()); vote == core.NoValue {
			return false
		}
	}
	return true
}

// startRound delivers a stale message or fires a timer. It returns false if it found none.
func (r *runner) startRound() (round, bool) {
	w := &r.world
	q := round{since: w.Steps()}
	if r.intN(100) < 45 {
		if i := r.weighted(len(w.InFlight()), r.staleWeight); i >= 0 {
			q.starter, q.peer = w.InFlight()[i].From, w.InFlight()[i].To
			return q, r.do(harness.Deliver, i)
		}
	}
	i := r.weighted(len(w.Armed()), r.timerWeight)
	if i < 0 {
		return q, false
	}
	q.starter = w.Armed()[i].Role
	return q, r.do(harness.Fire, i)
}

// isSilenced reports whether a role can no longer influence others: see withheldOutcomes.
func (r *runner) isSilenced(role core.Role) bool {
	n := r.config.Layout.NodeOf(role)
	return r.plan.withheldOutcomes && n != 0 && r.view.IsInformed(n)
}

// staleWeight prefers messages to a node that has just rebooted, and may have forgotten that it
// must reject them.
func (r *runner) staleWeight(i int) int {
	to := r.world.InFlight()[i].To
	switch n := r.config.Layout.NodeOf(to); {
	case r.isWithheld(i) || r.isSilenced(to):
		return 0
	case n != 0 && r.view.HasJustCrashed(n):
		return 8
	default:
		return 1
	}
}

// timerWeight prefers the timers that may start a recovery to those that only retransmit.
func (r *runner) timerWeight(i int) int {
	switch t := &r.world.Armed()[i]; {
	case r.isSilenced(t.Role):
		return 0
	case t.Kind == core.TimerRetry:
		return 1
	default:
		return 8
	}
}

// playRound delivers waves until the quorum is quiet, or the round is cut short. The quorum may
// change between two waves. Once an outcome is known, only a second decision can contradict it, so
// fewer rounds are cut.
func (r *runner) playRound(q *round) {
	r.finishLocalWork()
	r.drawQuorum(q)
	if r.oneIn(6) {
		q.since = 0
	}
	for r.wave(q, r.oneIn(8)) {
		length := 3
		if r.world.Monitor().Outcome(0) != core.NoValue {
			length *= 4
		}
		if r.oneIn(length) {
			return
		}
		if r.oneIn(6) {
			r.drawQuorum(q)
		}
	}
}

// drawQuorum leaves out some roles of each kind, the silenced ones first. Usually a bare majority
// remains. Other sizes test protocols with other quorums, and those that miscount.
func (r *runner) drawQuorum(q *round) {
	l := &r.config.Layout
	for _, kind := range [...]core.RoleKind{core.RM, core.Acceptor, core.Leader, core.TM} {
		seats, isReplicated := core.FullSet(l.Count(kind)), false
		if kind == core.RM && len(r.config.Txns) == 1 {
			seats = r.config.Txns[0].Members
		}
		if l.Replicas > 0 && (kind == core.RM || kind == core.TM) {
			seats, isReplicated = core.FullSet(l.Replicas), true
		}
		n := seats.Len()
		if n == 0 {
			continue
		}
		missing, absent := (n-1)/2, core.Set(0)
		if r.oneIn(8) || n < 3 && r.oneIn(3) {
			missing = r.intN(n + 1)
		}
		for _, role := range [...]core.Role{q.starter, q.peer} {
			if role.Kind == kind {
				seats = seats.Without(seat(role))
			}
		}
		for s := seats; s != 0 && !isReplicated; s &= s - 1 {
			if r.isSilenced(core.Role{Kind: kind, ID: s.First()}) {
				absent = absent.With(s.First())
			}
		}
		for absent.Len() < missing && absent != seats {
			absent = absent.With(pick(r.rng, seats&^absent))
		}
		q.absent[kind] = absent
	}
}

// wave delivers the messages that are in flight to the quorum, in random order, but not those that
// they cause. A partial wave may stop after any of them. It reports whether it delivered any.
func (r *runner) wave(q *round, partial bool) bool {
	w := &r.world
	start := w.Steps()
	isDue := func(i int) bool {
		at := r.view.SentAt(i)
		return at >= q.since && at < start && q.has(w.InFlight()[i].To) && !r.isWithheld(i)
	}
	for r.isRunning() {
		i := r.findMessage(isDue)
		if i < 0 {
			break
		}
		if r.oneIn(16) {
			r.do(harness.Duplicate, i)
		}
		to, changes := w.InFlight()[i].To, r.view.LogChanges()
		r.do(harness.Deliver, i)
		if r.view.LogChanges() != changes && (q.writer == 0 || r.oneIn(2)) {
			q.writer = r.config.Layout.NodeOf(to)
		}
		if partial && r.oneIn(2) {
			q.since = start
		}
	}
	r.finishLocalWork()
	return w.Steps() > start
}

// finishLocalWork syncs the logs, and lets the databases respond unless they are slow.
func (r *runner) finishLocalWork() {
	isLocal := func(i int) bool {
		m := &r.world.InFlight()[i]
		return !r.plan.slowDatabases && (m.To.Kind == core.Resource || m.From.Kind == core.Resource)
	}
	for busy := true; busy && r.isRunning(); {
		busy = r.syncDue() || r.do(harness.Deliver, r.findMessage(isLocal))
	}
}
