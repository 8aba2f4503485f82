package search

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"paxoscommit/checker/mc"
)

const (
	byDepthFirst = "depth-first"

	// firstRound is how many calls of the model a partition gets in the first round.
	firstRound = 1024
	// callsPerStep bounds the calls of the model in a round, for each step of the budget.
	callsPerStep = 64
	// directShare is how many calls the depth-first search gets for each step of the direct checker.
	directShare = 16
)

// An attempt is the check of one partition under a user's model.
type attempt struct {
	part   *History
	search *depthFirst // nil before the first round, and after the last.
	result Result
	by     string
}

// searchUser checks a history under a user's model. It decides whatever Porcupine decides with at
// most budget configurations in memory.
//
// All partitions advance together, in rounds of doubling length. Otherwise a hard partition would
// hide an easy violation in another. Rounds count calls, so the result does not depend on the
// scheduler.
func (h *History) searchUser(budget int) Result {
	var all []*attempt
	for _, p := range h.Partitions() {
		all = append(all, &attempt{part: p})
	}
	maxVisits := min(budget, math.MaxInt32-1)
	maxCalls := min(budget, math.MaxInt/(2*callsPerStep)) * callsPerStep
	open := slices.Clone(all)
	for calls := min(firstRound, maxCalls); len(open) > 0 && !h.expired(); calls *= 2 {
		share := maxVisits / len(open)
		hasRoom := func(a *attempt) bool { return a.result.Steps <= share }
		if calls <= 0 || calls > maxCalls || !slices.ContainsFunc(open, hasRoom) {
			break
		}
		inParallel(open, func(a *attempt) { a.advance(calls, share, budget/len(open)) })
		if slices.ContainsFunc(open, (*attempt).isViolated) {
			return combine(all)
		}
		open = slices.DeleteFunc(open, func(a *attempt) bool { return a.result.Verdict == mc.Holds })
	}
	for _, a := range open {
		a.search = nil
	}
	for _, a := range open {
		budget -= a.tryDirect(budget)
		if a.isViolated() {
			break
		}
	}
	return combine(all)
}

func (a *attempt) isViolated() bool { return a.result.Verdict == mc.Violated }

// advance runs one round. Once the rounds are long, the direct checker gets a share of each: it is
// slower for each step, but its search does not explode with the number of clients.
func (a *attempt) advance(calls, maxVisits, maxSteps int) {
	if a.search == nil {
		a.search = newDepthFirst(a.part)
	}
	a.result, a.by = a.search.resume(a.part.meter(calls), maxVisits), byDepthFirst
	steps := calls / directShare
	if a.result.Verdict == mc.Unknown && steps >= minSteps+4*len(a.part.Ops) && steps <= maxSteps {
		a.tryDirect(steps)
	}
	if a.result.Verdict != mc.Unknown {
		a.search = nil
	}
}

// tryDirect runs the direct checker, and returns how many steps it took.
func (a *attempt) tryDirect(budget int) int {
	part := a.part.withSharedPrograms()
	r, by := DirectChecker().Check(part, budget)
	if r.Verdict != mc.Unknown {
		a.part, a.result, a.by = part, r, by
	}
	return r.Steps
}

// combine returns the result of a history from those of its partitions.
func combine(all []*attempt) Result {
	total := Result{Verdict: mc.Holds, Stuck: -1}
	for _, a := range all {
		total.Steps += a.result.Steps
		total.Judged = append(total.Judged, Judged{a.part, a.by, a.result.Steps, a.result.Prefix})
		if a.result.Verdict == mc.Unknown {
			total.Verdict, total.Reason = mc.Unknown, outOfSteps
		}
	}
	if i := slices.IndexFunc(all, (*attempt).isViolated); i >= 0 {
		r := all[i].result
		r.Steps, r.Checked, r.Judged = total.Steps, all[i].by, total.Judged[i:i+1]
		return all[i].part.withState(r)
	}
	if total.Verdict == mc.Holds {
		total.Checked = checkerNames(total.Judged)
	}
	return total
}

// inParallel calls work for each attempt, on all processors.
func inParallel(all []*attempt, work func(*attempt)) {
	var taken atomic.Int64
	worker := func() {
		for i := taken.Add(1); i <= int64(len(all)); i = taken.Add(1) {
			work(all[i-1])
		}
	}
	var others sync.WaitGroup
	for range min(len(all), runtime.GOMAXPROCS(0)) - 1 {
		others.Go(worker)
	}
	worker()
	others.Wait()
}
