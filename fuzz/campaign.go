package fuzz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"paxoscommit/checker"
	"paxoscommit/harness"
)

// maxOptions is how many bits core.Layout.Options has.
const maxOptions = 32

// ErrUsage marks options that make no sense.
var ErrUsage = errors.New("fuzz: bad options")

// blockRuns is how many runs a worker takes at once. It does not show in any result.
const blockRuns = 128

// Campaign is many random runs. What a run does depends only on Seed and the index of the run, so a
// campaign can be split over cores and machines.
type Campaign struct {
	Options
	Runs      uint64        // how many; ignored under For
	First     uint64        // index of the first run
	For       time.Duration // if above 0: as many runs as fit
	Workers   int           // goroutines, at least 1
	KeepGoing bool          // do not stop at the first violation
	Progress  func(Progress)
}

// Progress is how far a campaign has come. The campaign reports it about four times a second, from
// one goroutine at a time.
type Progress struct {
	Runs, Steps, Violations uint64
	Elapsed                 time.Duration
}

// Report is the result of a campaign. Without KeepGoing it covers the runs up to the first
// violation by index, however many workers there were. Then Histories is 0, because workers that
// were ahead have judged more.
type Report struct {
	Runs       uint64
	Steps      uint64
	Violations uint64
	Unknown    uint64 // runs whose judgement ran out of budget: never a success
	Seed       uint64
	First      uint64
	Digest     uint64 // sum over runs of a hash of index and World.Hash: parts add up; 0 under For
	HasDigest  bool
	Elapsed    time.Duration
	Reached    [checker.NumMilestones]uint64  // in how many runs
	Injected   [harness.NumActionTypes]uint64 // in how many runs each type of fault happened
	Histories  int                            // different ones that porcupine judged, up to 262,144
	Failure    *Failure                       // the violation of the lowest index

	// Vacuous is harness.ErrVacuous if the options have Deaths and no coordinator can die, or nil.
	Vacuous error `json:"-"`
}

// Verdict is Violated if a run was. Otherwise it is Unknown if a run could not be checked, if there
// was no run, or if the campaign is Vacuous. Otherwise it is Holds.
func (r *Report) Verdict() checker.Verdict {
	switch {
	case r.Violations > 0:
		return checker.Violated
	case r.Unknown > 0 || r.Runs == 0 || r.Vacuous != nil:
		return checker.Unknown
	default:
		return checker.Holds
	}
}

// Add adds what another part of the same campaign found, except Histories, because two parts may
// have judged the same ones.
func (r *Report) Add(p *Report) {
	r.Runs += p.Runs
	r.Steps += p.Steps
	r.Violations += p.Violations
	r.Unknown += p.Unknown
	r.Digest += p.Digest
	r.Elapsed += p.Elapsed
	for m := range p.Reached {
		r.Reached[m] += p.Reached[m]
	}
	for t := range p.Injected {
		r.Injected[t] += p.Injected[t]
	}
	r.Vacuous = cmp.Or(r.Vacuous, p.Vacuous)
}

// Failure is a run that broke a property, with the schedule that breaks it again.
type Failure struct {
	Run       uint64
	Violation checker.Violation
	Schedule  *harness.Schedule
}

// campaign is the state that the workers share.
type campaign struct {
	*Campaign
	ctx       context.Context
	cancel    context.CancelFunc
	next      atomic.Uint64 // block to take
	failed    atomic.Uint64 // the lowest run that broke a property; all ones if none
	mu        sync.Mutex
	total     Report           // of the first merged blocks
	merged    uint64           // blocks in total
	ahead     map[uint64]block // blocks that are done before one in front of them
	cut       bool             // the last merged block was stopped
	histories harness.Judge    // by all workers that are done
	err       error            // the first, which ended the campaign
}

// block is the result of the runs that a worker has taken at once.
type block struct {
	Report
	stopped bool // before all of them were made
}

// Run runs the campaign until it is done, ctx ends, or a run breaks a property. The error is
// ErrUsage, or means that a checker is wrong.
func (c *Campaign) Run(ctx context.Context) (*Report, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	start := time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.For > 0 {
		defer time.AfterFunc(c.For, cancel).Stop()
	}
	s := &campaign{Campaign: c, ctx: ctx, cancel: cancel, ahead: map[uint64]block{}}
	s.failed.Store(^uint64(0))
	var workers sync.WaitGroup
	for range c.Workers {
		workers.Go(func() {
			if err := <-spawn(s.work); err != nil {
				s.abort(err)
			}
		})
	}
	stop := s.report(start)
	workers.Wait()
	stop()
	if s.err != nil {
		return nil, s.err
	}
	return s.finish(start)
}

func (c *Campaign) validate() error {
	if err := c.Options.validate(); err != nil {
		return err
	}
	if c.Workers < 1 {
		return fmt.Errorf("%w: %d workers", ErrUsage, c.Workers)
	}
	if c.Runs == 0 && c.For <= 0 {
		return fmt.Errorf("%w: no runs", ErrUsage)
	}
	if c.First+c.Runs < c.First {
		return fmt.Errorf("%w: %d runs starting at %d overflow the run index", ErrUsage, c.Runs, c.First)
	}
	r := newRunner(&c.Options)
	_, err := r.run(c.First, nil)
	return err
}

// work takes blocks of runs until there are no more, or until a lower one has failed.
func (s *campaign) work() {
	r := newRunner(&s.Options)
	defer s.done(r)
	defer context.AfterFunc(s.ctx, func() { r.stop.Store(true) })()
	for s.ctx.Err() == nil {
		k := s.next.Add(1) - 1
		from := s.First + k*blockRuns
		count := uint64(blockRuns)
		if s.For <= 0 {
			if k*blockRuns >= s.Runs {
				return
			}
			count = min(count, s.Runs-k*blockRuns)
		}
		if !s.KeepGoing && from > s.failed.Load() {
			return
		}
		b, err := s.runBlock(r, from, count)
		if err != nil {
			s.abort(err)
			return
		}
		s.merge(k, b)
	}
}

// done adds to the campaign what a worker has judged, and to the coverage what it has visited.
func (s *campaign) done(r *runner) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.histories.Merge(&r.judge)
	r.done()
}

// abort ends the campaign because of an error.
func (s *campaign) abort(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = cmp.Or(s.err, err)
	s.cancel()
}

// merge adds up blocks in order, up to the first that was stopped. Without KeepGoing the sum ends
// with the block that holds the first violation.
func (s *campaign) merge(k uint64, b block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead[k] = b
	for !s.cut && (s.KeepGoing || s.total.Violations == 0) {
		b, ok := s.ahead[s.merged]
		if !ok {
			return
		}
		delete(s.ahead, s.merged)
		s.total.Add(&b.Report)
		s.cut = b.stopped
		s.merged++
	}
}

// runBlock makes the runs from, from+1, ... and stops after one that breaks a property.
func (s *campaign) runBlock(r *runner, from, count uint64) (b block, err error) {
	for i := from; i < from+count; i++ {
		verdict, err := r.run(i, nil)
		if err != nil {
			return b, fmt.Errorf("run %d: %w", i, err)
		}
		if verdict != checker.Violated && s.ctx.Err() != nil {
			b.stopped = true
			return b, nil
		}
		b.Runs++
		b.Steps += uint64(r.world.Steps())
		b.Digest += digest(i, r.world.Hash())
		b.count(&r.world)
		switch verdict {
		case checker.Holds:
		case checker.Violated:
			b.Violations++
			s.fail(i)
			if !s.KeepGoing {
				return b, nil
			}
		default:
			b.Unknown++
		}
	}
	return b, nil
}

// count adds the milestones and the faults of a run that has ended.
func (b *block) count(w *harness.World) {
	for m := uint32(w.Monitor().Reached()); m != 0; m &= m - 1 {
		b.Reached[bits.TrailingZeros32(m)]++
	}
	for t := range harness.ActionType(harness.NumActionTypes) {
		if w.Injected(t) {
			b.Injected[t]++
		}
	}
}

func digest(i, hash uint64) uint64 {
	h := (i + 1) * 0x9e3779b97f4a7c15
	h = (h ^ hash) * 0xff51afd7ed558ccd
	return h ^ h>>32
}

func (s *campaign) fail(i uint64) {
	for {
		old := s.failed.Load()
		if i >= old || s.failed.CompareAndSwap(old, i) {
			return
		}
	}
}

// report passes progress on until the returned function is called.
func (s *campaign) report(start time.Time) (stop func()) {
	if s.Progress == nil {
		return func() {}
	}
	done := make(chan struct{})
	var wait sync.WaitGroup
	wait.Go(func() {
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				s.mu.Lock()
				p := Progress{s.total.Runs, s.total.Steps, s.total.Violations, time.Since(start)}
				s.mu.Unlock()
				s.Progress(p)
			}
		}
	})
	return func() {
		close(done)
		wait.Wait()
	}
}

func (s *campaign) finish(start time.Time) (*Report, error) {
	failed, r := s.failed.Load(), &s.total
	r.Seed, r.First, r.Elapsed = s.Seed, s.First, time.Since(start)
	r.Vacuous = s.CheckDeaths()
	if r.HasDigest = s.For <= 0 && s.ctx.Err() == nil; !r.HasDigest {
		r.Digest = 0
	}
	if failed == ^uint64(0) || s.KeepGoing {
		r.Histories = s.histories.Histories()
	}
	if failed == ^uint64(0) {
		return r, nil
	}
	var err error
	r.Failure, err = s.reproduce(failed)
	return r, err
}

// reproduce makes one run of the options again and returns how it fails.
func (o *Options) reproduce(run uint64) (*Failure, error) {
	s, v, err := o.schedule(run)
	if err != nil {
		return nil, err
	}
	if v == nil {
		return nil, fmt.Errorf("fuzz: the failure of run %d with seed %d does not reproduce: the "+
			"state machines are not deterministic",
			run, o.Seed)
	}
	s.Expect = v.Property
	return &Failure{Run: run, Violation: *v, Schedule: s}, nil
}

// record returns a function that appends the actions of a run to a schedule, up to settle. The
// later ones follow from these.
func record(s *harness.Schedule) func(harness.Action) {
	return func(a harness.Action) {
		if n := len(s.Actions); n == 0 || s.Actions[n-1].Action.Type != harness.Settle {
			s.Actions = append(s.Actions, harness.Line{Action: a})
		}
	}
}

// Schedule makes one run of the options again and returns it. Its last action is settle, from which
// the fair end follows.
func (o *Options) Schedule(run uint64) (*harness.Schedule, error) {
	s, _, err := o.schedule(run)
	return s, err
}

// schedule returns a run, and what it broke.
func (o *Options) schedule(run uint64) (*harness.Schedule, *checker.Violation, error) {
	r := newRunner(o)
	s := &harness.Schedule{}
	verdict, err := r.run(run, record(s))
	if err != nil {
		return nil, nil, err
	}
	s.Config = o.granted(r.config)
	s.Config.Stop = nil // that of this runner
	if verdict != checker.Violated {
		return s, nil, nil
	}
	return s, r.world.Violation(), nil
}
