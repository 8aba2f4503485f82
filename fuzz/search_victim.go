package fuzz

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/internal/builtin"
	"paxoscommit/internal/finding"
)

// The checkers infer what a user's records and messages mean, and may be wrong. So a search
// continues a run that fails an inferred check, to find its victim: a violation of an observed
// safety check. The search takes only legal steps within the protocol's Limits, so a victim is a
// failing run like any other. Finding none proves nothing, so only core.Assumptions.OwnConventions
// lets a test pass then.

// Limits of the search for a victim.
const (
	reportContinuations = 512  // from the minimized schedule of a report
	runContinuations    = 128  // once in each block of runs
	seedContinuations   = 1024 // for a seed input, because a plain go test has no other runs
	reportRuns          = 4096 // new ones, for a report on a built-in protocol

	maxSuspectStep = 600 // a later suspicion is too slow to minimize
	suspectReplays = 300
)

// findVictim searches from the suspicions of the last run, and reports whether it has set r.victim.
// A correct protocol may be suspected in every run, so it skips the kinds in r.searched.
//
// It first minimizes the run, which removes the other participants, and leaves each needless
// message in flight. Few victims are found without that.
func (r *runner) findVictim(suspicions []checker.Violation, continuations uint64) bool {
	for _, v := range suspicions {
		kind := v.Finding.Kind
		if r.searched[kind] || v.Step > maxSuspectStep {
			continue
		}
		r.searched[kind] = true
		helper := newRunner(r.options) // so that r keeps its run and its archive
		helper.records = r.records
		helper.electorate = r.electorate
		s := &harness.Schedule{Expect: v.Property}
		if _, err := helper.simulate(r.path, record(s)); err != nil {
			return false
		}
		s.Config = r.options.granted(helper.config)
		s.Config.Stop = &r.stop
		s.Config.Strict = kind
		s, _ = harness.Minimize(s, suspectReplays)
		s.Config.Strict = finding.None
		r.victim, _ = helper.continueMany(s, r.path.root, continuations)
		if r.victim != nil {
			return true
		}
	}
	return false
}

// ContinueToHarm returns the failing schedule s of a user's protocol, continued to a victim with
// the faults of o. It returns s if the violation is observed, or if it finds no victim.
//
// A test of s alone may show only an intended deviation from the conventions. It would pass with
// the bug once its author declares OwnConventions (mutant inferred-test-lacks-victim).
//
// Not for users: only this module needs it.
func (o *Options) ContinueToHarm(s *harness.Schedule) *harness.Schedule {
	if builtin.Is(s.Config.Protocol) || s.Config.Layout.Registrars > 0 {
		return s
	}
	if d := diagnose(s); d != nil && d.inference().IsInferred() {
		if victim, _ := o.findHarm(s); victim != nil {
			return victim.Schedule
		}
	}
	return s
}

// findHarm continues s past its inferred violation, as continueMany does. The victim's schedule has
// the protocol and the expect line of s, and none of the later actions that it does not need.
func (o *Options) findHarm(s *harness.Schedule) (victim *Failure, tried uint64) {
	lenient := *s
	lenient.Config.Protocol = withOwnConventions(s.Config.Protocol)
	victim, tried = newRunner(o).continueMany(&lenient, 0, reportContinuations)
	if victim == nil {
		return nil, tried
	}
	run := victim.Schedule
	run.Config.Stop = s.Config.Stop
	for before := 0; before != len(run.Actions); {
		before = len(run.Actions)
		for i := before - 1; i >= len(s.Actions); i-- {
			shorter := *run
			shorter.Actions = slices.Delete(slices.Clone(run.Actions), i, i+1)
			if v := harness.Replay(&shorter).Violation; harness.IsUnsafe(v) && v.Property == run.Expect {
				*run = shorter
				victim.Violation = *v
			}
		}
	}
	run.Config.Protocol = s.Config.Protocol
	run.Config.Stop = nil
	run.Expect = s.Expect
	return victim, tried
}

// findVictimInNewRuns executes runs that no inferred violation ends. It counts those with a
// suspicion of the given kind, and returns the first victim among them, or nil.
//
// stop is nil unless the report has a deadline, as in a fuzz worker. A late report loses its trace
// and its test, so the search then ends after a second.
func (o *Options) findVictimInNewRuns(
	kind finding.Kind, stop *atomic.Bool,
) (victim *checker.Violation, suspected int) {
	lenient := *o
	lenient.Protocol = withoutRegistrar{withOwnConventions(o.Protocol)}
	lenient.Registrars = 0
	lenient.Coverage = nil
	r := newRunner(&lenient)
	isOfKind := func(v checker.Violation) bool { return v.Finding.Kind == kind }
	start := time.Now()
	for i := range uint64(reportRuns) {
		if stop != nil && (stop.Load() || time.Since(start) > time.Second) {
			break
		}
		if _, err := r.run(i, nil); err != nil {
			break // the report then says how few runs it has
		}
		if !slices.ContainsFunc(r.world.Monitor().Suspicions(), isOfKind) {
			continue
		}
		suspected++
		if harness.IsUnsafe(r.world.Violation()) {
			return r.violation(), suspected
		}
	}
	return nil, suspected
}

// withoutRegistrar is a protocol whose runs have no registrar, which would keep all checks strict.
type withoutRegistrar struct{ assuming }

func (p withoutRegistrar) Limits() (least, most core.Sizes) {
	least, most = p.assuming.Limits()
	most.Registrars = least.Registrars
	return least, most
}

// continueMany continues s in up to n ways, and returns the first victim or nil. tried is lower
// than n if it has found one, or if s.Config.Stop has ended the search.
func (r *runner) continueMany(s *harness.Schedule, seed, n uint64) (victim *Failure, tried uint64) {
	for ; tried < n; tried++ {
		run := &harness.Schedule{}
		r.continueFrom(s, digest(tried, seed), record(run))
		if v := r.world.Violation(); harness.IsUnsafe(v) {
			run.Config = r.options.granted(r.config)
			run.Config.Stop = nil
			run.Expect = v.Property
			return &Failure{Schedule: run, Violation: *r.violation()}, tried
		}
		if r.config.Stop.Load() {
			break
		}
	}
	return nil, tried
}

// continueFrom replays s, loses some unsynced writes, and continues with a newly drawn plan.
func (r *runner) continueFrom(s *harness.Schedule, seed uint64, taken func(harness.Action)) {
	r.drawContinuation(s, seed)
	for _, l := range s.Actions {
		if l.Action.Type == harness.Settle || r.world.Violation() != nil {
			continue // faults must be able to go on
		}
		if r.world.Apply(l.Action) == nil {
			taken(l.Action)
		}
	}
	r.taken = taken
	r.forks = nil
	r.plan.steps += r.world.Steps()
	for n := range r.config.Layout.Nodes {
		if node := core.NodeID(n + 1); r.view.Unsynced().Has(node) && r.oneIn(2) {
			r.reboot(node)
		}
		r.do(harness.Restart, n)
	}
	r.schedule(path{}, taken)
	if r.world.Violation() == nil {
		r.world.Settle(taken)
	}
}

// drawContinuation resets the world to the configuration of s. It draws a plan, and a budget of the
// options' faults beyond those of s.
func (r *runner) drawContinuation(s *harness.Schedule, seed uint64) {
	r.source.seed(r.options.Seed, seed)
	r.plan = plan{customSeed: seed}
	r.drawer.rare = usual
	r.config = s.Config
	c := &r.config
	c.Stop = cmp.Or(c.Stop, &r.stop)
	c.Budget = harness.Budget{}
	c.Txns = slices.Clone(c.Txns) // a strategy may change the work
	r.drawer.drawFaults()
	c.Txns = s.Config.Txns
	for _, l := range s.Actions {
		c.Budget.Grant(l.Action.Type)
	}
	if r.options.Faults&Crashes != 0 {
		c.Budget[harness.Crash] += c.Layout.Nodes
	}
	r.plan.guided = false
	r.plan.withheldOutcomes = true // an outcome that spreads would end the run without a conflict
	r.world.Reset(c)
}
