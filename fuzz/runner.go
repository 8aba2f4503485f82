package fuzz

import (
	"math/bits"
	"math/rand/v2"
	"sync/atomic"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
)

// runner makes runs one after the other in the same memory.
type runner struct {
	options *Options
	drawer  drawer
	source  wyrand
	rng     *rand.Rand
	config  harness.Config
	plan    plan
	world   harness.World
	judge   harness.Judge
	reseeds []byte      // of an input: see Target
	stop    atomic.Bool // ends the run under way, which is then not judged

	follower  *explore.Follower // nil without Options.Coverage
	leftSpace error             // the run has left the space of the coverage
}

func newRunner(o *Options) *runner {
	r := &runner{options: o, drawer: newDrawer(o)}
	r.rng = rand.New(&r.source)
	if o.Coverage != nil {
		r.follower = o.Coverage.Follow()
	}
	return r
}

// done adds what the runs have visited to the coverage.
func (r *runner) done() {
	if r.follower != nil {
		r.follower.Done()
	}
}

// readLogs is how often a run judges what logs keep of finished transactions: one run in so many.
// That is enough, because a log that keeps something for ever does so in many runs.
const readLogs = 4

// run makes run i of a campaign, which depends on the seed and i alone, and judges it. Each action
// is passed to taken, which may be nil. A machine that panics breaks Contract.
func (r *runner) run(i uint64, taken func(harness.Action)) (checker.Verdict, error) {
	if err := r.resetTo(i); err != nil {
		return checker.Unknown, err
	}
	if r.follower != nil {
		taken = r.follow(taken)
	}
	r.drive(taken)
	if r.world.Violation() != nil {
		return checker.Violated, nil
	}
	if r.leftSpace != nil || r.stop.Load() {
		return checker.Unknown, r.leftSpace
	}
	return r.judge.Judge(&r.world)
}

// resetTo draws the configuration and the plan of run i, and resets the world to it.
func (r *runner) resetTo(i uint64) error {
	r.source.seed(r.options.Seed, i)
	r.plan.rare, r.plan.customSeed = rarityOf(r.options.Seed, i), digest(^i, r.options.Seed)
	if err := r.drawer.draw(r.rng, &r.config, &r.plan); err != nil {
		return err
	}
	r.config.Alive, r.config.Stop = r.options.Alive, &r.stop
	r.config.LogsUnread = i%readLogs != 0
	r.world.Reset(&r.config)
	return nil
}

// follow passes each action of a new run to the follower too.
func (r *runner) follow(taken func(harness.Action)) func(harness.Action) {
	r.follower.Start()
	r.leftSpace = nil
	return func(a harness.Action) {
		if r.leftSpace == nil {
			r.leftSpace = r.follower.Took(a)
		}
		if taken != nil {
			taken(a)
		}
	}
}

func (r *runner) drive(taken func(harness.Action)) {
	w, interrupts := &r.world, r.options.interrupts()
	for w.Steps() < r.plan.steps && w.Violation() == nil {
		r.reseed()
		if r.plan.phaseLength > 0 && w.Steps()%r.plan.phaseLength == 0 {
			r.plan.nextDuelPhase(r.rng, &r.config.Layout)
		}
		t, i := r.choose()
		if i < 0 {
			break
		}
		if t == harness.Fire && w.Armed()[i].Kind == core.TimerTakeOver {
			r.plan.due = false
		}
		if taken != nil {
			taken(w.Candidate(t, i))
		}
		if !w.Do(t, i) {
			if r.stop.Load() {
				return
			}
			panic("fuzz: World.Find and World.Do disagree")
		}
		if interrupts && (t == harness.Crash || t == harness.CrashKeep || t == harness.Die) {
			r.interrupt(taken)
		}
	}
	if w.Violation() == nil {
		w.Settle(taken)
	}
}

// interrupt loses some of the messages that a process was sending when it stopped: none, a part, or
// all. To lose them later would make no difference.
func (r *runner) interrupt(taken func(harness.Action)) {
	w, odds := &r.world, r.rng.IntN(3)
	for i := len(w.InFlight()) - 1; i >= 0; i-- {
		n := uint64(len(w.InFlight()))
		at := uint32((uint64(i+1)<<32 - 1) / n) // where Find begins with i
		if r.rng.IntN(2) >= odds || w.Find(harness.Drop, at) != i {
			continue
		}
		if taken != nil {
			taken(w.Candidate(harness.Drop, i))
		}
		w.Do(harness.Drop, i)
	}
}

// choose draws an action that can happen, and returns its type and its number, as World.Find
// counts. If many draws find none, it takes an action that was put off, or else the next
// transaction. The number is below 0 if nothing is left.
func (r *runner) choose() (harness.ActionType, int) {
	if r.plan.trap != 0 {
		if i := r.trapped(); i >= 0 {
			return r.plan.stop, i
		}
	}
	deck, possible, net := &r.plan.deck, r.world.Possible(), r.world.InFlight()
	late, lateAt := harness.NoAction, uint32(0) // the action that was put off last
	for range mostDraws {
		x := r.source.Uint64()
		cards, at := uint32(x), uint32(x>>32)
		for fits := deck.fits(cards, possible); fits != 0; fits &= fits - 1 {
			t := harness.ActionType(deck[uint8(cards>>(8*bits.TrailingZeros32(fits)&31))])
			at += 0x9e3779b9 // far from the last one
			where := at
			if t == harness.Deliver {
				if where = r.plan.biasToNewest(at); r.plan.isLate(net, where) {
					late, lateAt = t, where
					continue
				}
			}
			i := r.world.Find(t, where)
			switch {
			case i < 0:
				possible &^= 1 << (t & 31)
			case r.follower != nil && !r.allows(t, i):
			case !r.isDeferred(t, i, uint8(where)&15):
				return t, i
			case t == harness.Deliver || t == harness.Fire:
				late, lateAt = t, where
			}
		}
	}
	i := -1
	if late != harness.NoAction {
		i = r.world.Find(late, lateAt)
	}
	if i < 0 && late == harness.Deliver { // no message can arrive
		late, i = harness.Fire, r.world.Find(harness.Fire, lateAt)
	}
	if i < 0 { // a run in which nothing begins would show nothing
		late, i = harness.Begin, r.world.Find(harness.Begin, 0)
	}
	return late, i
}

// mostDraws is how often choose draws at most. A draw is four cards and a position.
const mostDraws = 8

// deck has each type of action as often as its weight says. A card is an index into it.
type deck [256]byte

// fits returns a bit for each of four cards whose type is possible. Each card is a byte. A loop
// that stops at the first one takes longer, because the processor cannot foresee when it stops.
func (d *deck) fits(cards, possible uint32) uint32 {
	return possible>>(d[uint8(cards)]&31)&1 | possible>>(d[uint8(cards>>8)]&31)&1<<1 |
		possible>>(d[uint8(cards>>16)]&31)&1<<2 | possible>>(d[cards>>24]&31)&1<<3
}

// isLate tells whether the message at a position must wait because of its type. Most messages that
// are drawn must, so this saves most calls of Find and putOff.
func (p *plan) isLate(net []core.Message, at uint32) bool {
	return uint8(at)&15 < p.lateness(net[uint64(at)*uint64(len(net))>>32].Type)
}

// allows tells whether the world of the coverage has the action.
func (r *runner) allows(t harness.ActionType, i int) bool {
	a := r.world.Candidate(t, i)
	return r.follower.Allows(&a)
}

// biasToNewest moves a position among the messages in flight towards the end, where the newest are. So old
// messages stay in flight for long.
func (p *plan) biasToNewest(at uint32) uint32 {
	rest := uint64(^at)
	if p.newest > 0 {
		rest = rest * rest >> 32
	}
	if p.newest > 1 {
		rest = rest * rest >> 32
	}
	return ^uint32(rest)
}

// trapped returns the number of a frail node that has just sent a message of a type in the trap, or
// -1.
func (r *runner) trapped() int {
	net := r.world.InFlight()
	if len(net) == 0 {
		return -1
	}
	last := &net[len(net)-1]
	if !r.plan.traps(last.Type) {
		return -1
	}
	n := r.config.Layout.NodeOf(last.From)
	if n == 0 || !r.plan.crashable.Has(bitOf(n)) || r.rng.IntN(4) == 0 {
		return -1
	}
	return r.world.Find(r.plan.stop, uint32((uint64(n)<<32-1)/uint64(r.config.Layout.Nodes)))
}

// isBusy tells whether processes have something to write, or a message for one another that need
// not wait.
func (r *runner) isBusy() bool {
	if r.world.Possible()>>harness.Sync&1 != 0 {
		return true
	}
	net := r.world.InFlight()
	for i := range net {
		if m := &net[i]; !isRemote(m) && r.plan.lateness(m.Type) == 0 {
			return true
		}
	}
	return false
}

// isRemote tells whether a client sends or gets a message.
func isRemote(m *core.Message) bool {
	return m.From.Kind == core.Client || m.To.Kind == core.Client
}

// isDeferred tells whether an action must wait. It is decided by draw, a number from 0 to 15. An action
// that waits happens when little else can. Only the crash of a node that this run spares may never
// happen.
func (r *runner) isDeferred(t harness.ActionType, i int, draw uint8) bool {
	p := &r.plan
	switch t {
	case harness.Deliver:
		m := &r.world.InFlight()[i]
		if draw < p.lateness(m.Type) || p.remote && isRemote(m) && r.isBusy() {
			return true
		}
		if p.slow == 0 {
			return false
		}
		n := r.config.Layout.NodeOf(m.To)
		return n != 0 && draw < 15 && p.slow.Has(bitOf(n)) &&
			(p.slowTypes == 0 || p.slowTypes.Has(uint8(m.Type)))
	case harness.Fire:
		switch timer := &r.world.Armed()[i]; timer.Kind {
		case core.TimerRetry:
			return draw < p.idle[timer.Role.Kind]
		case core.TimerTakeOver:
			return p.phaseLength > 0 && !p.due
		default:
			return false
		}
	case harness.Crash, harness.CrashKeep, harness.Die:
		return !p.crashable.Has(bitOf(core.NodeID(i + 1)))
	default:
		return false
	}
}
