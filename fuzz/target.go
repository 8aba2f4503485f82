package fuzz

import (
	"errors"
	"flag"
	"hash/fnv"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/harness"
)

const (
	// RunsOfInput is how many runs an input stands for. A run takes 0.1 ms, and Go adds up to 3 ms
	// for each input that reaches new code. So a run costs 0.29 ms of processor time with 16 runs
	// an input, and 0.18 ms with 64.
	//
	// Not for users: only this module needs it, and it may change.
	RunsOfInput = 64
	// stepsOfInput is about how many steps these runs may have together. An input whose runs are long
	// has fewer of them.
	stepsOfInput = 50_000
	// maxReseeds is how many turns of an input count. Go makes some inputs very long.
	maxReseeds = 32
	// numSeeds is how many inputs Go begins with.
	numSeeds = 4
	// inputVersion is the version of the form of an input. It is the highest byte of the number. Go
	// does not change it there, because Go changes a number by at most 100.
	inputVersion = 0
)

// Target is the body of a native fuzz target for the protocol of the options:
//
//	func FuzzMine(f *testing.F) {
//		fuzz.Target(f, fuzz.Options{Protocol: mine.Protocol{}, Faults: fuzz.AllFaults})
//	}
//
// An input is a number and some bytes. The number names a run of a campaign. The bytes are turns,
// two bytes each: a step and another number. From that step on, the random choices come from the
// other number. So a changed input keeps the run up to its first new turn, and an input without
// bytes is the run that the campaign makes.
//
// Each input stands for RunsOfInput runs, or fewer if they are long. The first is the one above.
// Half of the others are the same run with one more turn. The rest are runs of the campaign whose
// numbers follow from the input.
//
// If a run breaks a property, the target fails and prints a minimised schedule and the next step.
// It fails at once if the faults include Deaths and no coordinator can die: see harness.ErrVacuous.
//
// Go does not shorten inputs here unless the user gives -fuzzminimizetime. By default it would
// spend up to a minute on each input that reaches new code, and find no bug in that time.
func Target(f *testing.F, o Options) {
	f.Helper()
	if err := o.validate(); err != nil {
		f.Fatal(err)
	}
	if err := o.CheckDeaths(); err != nil {
		f.Fatal(vacuous(err))
	}
	t := &target{options: &o, inWorker: isWorker()}
	if t.inWorker {
		// A worker runs one input at a time, each in a goroutine of its own. With more than one thread,
		// each input wakes a second one that finds nothing to do, which costs a fifth.
		runtime.GOMAXPROCS(1)
	}
	disableInputMinimization()
	o.Alive = &atomic.Uint64{}
	for number := range uint64(numSeeds) {
		f.Add(number, []byte{})
	}
	t.runner = newRunner(&o)
	f.Fuzz(t.check)
}

// target is a fuzz target at work.
type target struct {
	options  *Options
	runner   *runner
	inWorker bool // of go test -fuzz
}

// check makes the runs of an input, and fails t if one breaks a property. An input that cannot be
// judged is skipped.
func (g *target) check(t *testing.T, number uint64, reseeds []byte) {
	if version := number >> 56; version > inputVersion {
		t.Skipf("unknown: this input was written by a newer version: it has format %d, and this "+
			"version reads up to %d",
			version, inputVersion)
	}
	if g.inWorker {
		g.checkWithDeadline(t, number, reseeds)
		return
	}
	var problem string
	var err error
	_, again := reported.Load(g.options.Protocol.Name())
	hangs := Guard(g.options.Alive, func() { problem, err = g.runner.checkInput(number, reseeds, again) })
	switch {
	case hangs != nil:
		t.Fatal(hangs)
	case err != nil:
		t.Fatal(err)
	case problem != "" && again:
		t.Fatalf("%s\nThe trace of the first failure is above. To see this one: go test -run '%s'",
			problem, t.Name())
	case problem != "":
		reported.Store(g.options.Protocol.Name(), true)
		t.Fatal(problem)
	}
}

// reported has the names of the protocols of which this process has shown a failure with all steps. The
// next failure gets one line. A test program often checks a protocol and has a fuzz target of it
// too, and Go begins that with a few inputs, which all fail. Without told, one bug would be shown
// five times.
var reported sync.Map

// isWorker tells whether go test -fuzz has started this process as a worker.
func isWorker() bool {
	w := flag.Lookup("test.fuzzworker")
	return w != nil && w.Value.String() == "true"
}

// disableInputMinimization makes go test -fuzz leave inputs as they are, unless its user has said how long it may
// take to shorten one. Without this, Go finds A10 and L07 in minutes instead of seconds.
func disableInputMinimization() {
	const name = "test.fuzzminimizetime"
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	if given {
		return
	}
	if err := flag.Set(name, "0s"); err != nil {
		panic(err) // package testing has the flag
	}
}

// errNotChecked means that no run of an input was seen to break a property, but some could not be
// judged.
var errNotChecked = errors.New("unknown: some runs of this input could not be checked")

// checkInput makes the runs that an input stands for, and says what is wrong with the first that
// breaks a property. Briefly means in one line, without the steps.
func (r *runner) checkInput(number uint64, reseeds []byte, briefly bool) (string, error) {
	i, verdict, err := r.search(number, reseeds, func() bool { return true })
	switch {
	case err != nil:
		return "", err
	case verdict == checker.Violated && briefly:
		return r.world.Violation().String(), nil
	case verdict == checker.Violated:
		return r.inputFailure(number, reseeds, i, nil)
	case verdict != checker.Holds:
		return "", errNotChecked
	}
	return "", nil
}

// search makes the runs that an input stands for, and returns the first that breaks a property. It
// stops early when more returns false, or when the runs have become too long together.
func (r *runner) search(
	number uint64, reseeds []byte, more func() bool,
) (run uint64, verdict checker.Verdict, err error) {
	verdict = checker.Holds
	for steps := 0; run < RunsOfInput && steps < stepsOfInput && more(); run++ {
		v, err := r.runOfInput(number, reseeds, run, nil)
		if err != nil || v == checker.Violated {
			return run, v, err
		}
		if v != checker.Holds {
			verdict = checker.Unknown
		}
		steps += r.world.Steps()
	}
	return run, verdict, nil
}

// runOfInput makes and judges run i of those that an input stands for. Each action is passed to
// taken, which may be nil.
func (r *runner) runOfInput(
	number uint64, reseeds []byte, i uint64, taken func(harness.Action),
) (checker.Verdict, error) {
	r.reseeds = append(r.reseeds[:0], reseeds[:min(len(reseeds)/2, maxReseeds)*2]...)
	defer func() { r.reseeds = r.reseeds[:0] }()
	if i == 0 {
		return r.run(number, taken)
	}
	h := fnv.New64a()
	h.Write(reseeds)
	other := h.Sum64() + number*RunsOfInput + i
	if i%2 == 1 {
		r.reseeds = r.reseeds[:0]
		return r.run(other, taken)
	}
	r.reseeds = append(r.reseeds, byte(other>>8)/4, byte(other)) // most runs have 64 steps
	return r.run(number, taken)
}

// reseed goes on with other random numbers if the input has a turn at this step.
func (r *runner) reseed() {
	for t := r.reseeds; len(t) > 0; t = t[2:] {
		if int(t[0]) == r.world.Steps() {
			r.source.seed(r.options.Seed, uint64(t[1]))
		}
	}
}

// Config returns the configuration of a run of a campaign, which is also that of the first run of
// each input with this number. The error means that the numbers of roles are impossible.
func (o *Options) Config(run uint64) (harness.Config, error) {
	r := newRunner(o)
	err := r.resetTo(run)
	return r.config, err
}

// inputFailure makes run i of an input again, and says how it fails. If stop is set, the search for
// a shorter schedule ends. It may be nil.
func (r *runner) inputFailure(
	number uint64, reseeds []byte, i uint64, stop *atomic.Bool,
) (string, error) {
	s := &harness.Schedule{}
	_, err := r.runOfInput(number, reseeds, i, record(s))
	v := r.world.Violation()
	if err != nil || v == nil {
		return "", errors.New("the run failed, but the failure does not reproduce: the state machines " +
			"are not deterministic")
	}
	s.Config, s.Expect = r.options.granted(r.config), v.Property
	s.Config.Stop = stop
	problem, _ := explain(&Failure{Violation: *v, Schedule: s}, "", targetReplays)
	return problem, nil
}
