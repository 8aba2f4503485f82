package isolation

import (
	"cmp"
	"math"
	"slices"

	"paxoscommit/checker/mc"
)

// refute looks for a proof that a level is violated for every order of the loose versions. If there
// is none, it returns a topological order.
func (g *graph) refute(l Level) (*proof, []int32) {
	order, waits := g.sort(l)
	var late []int32
	if !slices.ContainsFunc(waits, func(n int32) bool { return n > 0 }) {
		waits = nil
		if l == StrictSerializable {
			late = g.late(order)
		}
		if len(late) == 0 {
			return nil, order
		}
	}
	now := *g
	now.later = slices.Clone(g.later) // branch modifies it later.
	return &proof{g: &now, level: l, waits: waits, late: late}, nil
}

// searchVersionOrder decides whether some order of the loose versions satisfies the level. It is
// DPLL, with guesses as literals and cycles as conflict clauses:
//
//  1. Guess an order. If its graph has no forbidden cycle, the level holds.
//  2. Each cycle contains a wrong guess. If it has only one guess, learn the opposite.
//  3. Otherwise try the opposite of each guess: first greedily, then exhaustively.
func (g *graph) searchVersionOrder(l Level, steps *int) (mc.Verdict, *proof) {
	verdict, bad, conflicts := g.propagate(l, steps)
	if conflicts == nil {
		return verdict, bad
	}
	known, spare := len(g.trail), *steps // The greedy search has a budget of its own.
	if len(conflicts) > 1 && g.greedy(l, conflicts, &spare) {
		return mc.Holds, nil
	}
	g.backtrack(known) // Its guesses would refute a legal history (mutant history-greedy-kept).
	return g.branch(l, conflicts, steps)
}

// propagate repeats steps 1 and 2 until nothing is learned. If there is no verdict and budget
// remains, it returns the guesses on each of several cycles.
func (g *graph) propagate(l Level, steps *int) (_ mc.Verdict, _ *proof, conflicts [][]guess) {
	for {
		bad, order := g.refute(l)
		if bad != nil {
			return mc.Violated, bad, nil
		}
		if g.h.Lists && l >= Serializable {
			return mc.Holds, nil, nil // No transaction read a loose version, so any order will do.
		}
		full := g.complete(l, order)
		wrong, _ := full.refute(l)
		if wrong == nil {
			return mc.Holds, nil, nil
		}
		learned := l == StrictSerializable && g.learnTimes(full)
		s := wrong.search()
		conflicts = g.learn(s, full)
		*steps -= len(g.accesses) + s.steps
		if *steps < 0 {
			return mc.Unknown, nil, nil
		}
		if conflicts != nil && !learned {
			return mc.Unknown, nil, conflicts
		}
	}
}

// greedy reports whether it found an order. Each pass scans the whole history, and a long history
// has hundreds of unrelated cycles, so a pass reverses one guess on each cycle. It never backtracks
// over a pass, so its failure proves nothing.
func (g *graph) greedy(l Level, conflicts [][]guess, steps *int) bool {
	verdict := mc.Unknown
	for conflicts != nil && g.opposeEach(l, conflicts, steps) {
		verdict, _, conflicts = g.propagate(l, steps)
	}
	return verdict == mc.Holds
}

// opposeEach reverses, on each cycle, the first guess whose opposite is not immediately refuted,
// and reports whether each cycle has such a guess. It finds the refuted ones by bisection.
func (g *graph) opposeEach(l Level, conflicts [][]guess, steps *int) bool {
	known, half := len(g.trail), len(conflicts)/2
	for _, conflict := range conflicts {
		g.oppose(conflict[0])
	}
	if bad, _ := g.refute(l); bad == nil {
		return true
	}
	g.backtrack(known)
	*steps -= len(g.accesses) / 2
	switch {
	case *steps < 0:
		return false
	case half > 0:
		return g.opposeEach(l, conflicts[:half], steps) && g.opposeEach(l, conflicts[half:], steps)
	default:
		return len(conflicts[0]) > 1 && g.opposeEach(l, [][]guess{conflicts[0][1:]}, steps)
	}
}

// A guess orders two chains of versions: the one that ends with before precedes the one that starts
// with after.
type guess struct {
	before, after int32
	first         int32 // The start of the chain that ends with before.
}

// require adds the constraint that the chain from after follows the version before.
func (g *graph) require(before, after int32) {
	g.later[before] = append(slices.Clip(g.later[before]), after)
	g.trail = append(g.trail, before)
}

// backtrack removes all but the first n constraints.
func (g *graph) backtrack(n int) {
	for _, before := range g.trail[n:] {
		g.later[before] = g.later[before][:len(g.later[before])-1]
	}
	g.trail = g.trail[:n]
}

// oppose adds the opposite of a guess as a constraint.
func (g *graph) oppose(wrong guess) { g.require(g.last(wrong.after), wrong.first) }

// branch takes the cycle with the fewest guesses, and tries the opposite of each in turn. If that
// is refuted, the guess is right, and becomes a constraint for the next try.
func (g *graph) branch(l Level, conflicts [][]guess, steps *int) (mc.Verdict, *proof) {
	var last *proof
	conflict := slices.MinFunc(conflicts, func(a, b []guess) int { return len(a) - len(b) })
	for _, wrong := range conflict {
		known := len(g.trail)
		g.oppose(wrong)
		verdict, bad, next := g.propagate(l, steps)
		if next != nil {
			verdict, bad = g.branch(l, next, steps)
		}
		if verdict != mc.Violated {
			return verdict, nil
		}
		last = bad
		g.backtrack(known)
		g.require(wrong.before, wrong.after)
	}
	return mc.Violated, last
}

// learn examines short cycles of a guessed order. It reverses each guess that is the only one on
// its cycle. If there is no such guess, it returns the guesses of each cycle.
func (g *graph) learn(s *search, full *ordered) (conflicts [][]guess) {
	wrong := 0
	for radius := 2; wrong == 0 && conflicts == nil && radius < 4*len(s.found); radius *= 2 {
		seen := make([]bool, len(s.g.h.Txns))
		for _, end := range s.ends {
			if seen[end>>1] {
				continue
			}
			cycle, _ := s.cycle(end, radius)
			if cycle == nil {
				continue
			}
			for _, p := range cycle {
				seen[p>>1] = true
			}
			switch guesses := g.guesses(s, cycle, full); {
			case len(guesses) == 1:
				if !slices.Contains(g.later[g.last(guesses[0].after)], guesses[0].first) {
					g.oppose(guesses[0])
					wrong++
				}
			case len(guesses) > 1:
				conflicts = append(conflicts, guesses)
			}
		}
	}
	if wrong == 0 {
		return conflicts
	}
	return nil
}

// learnTimes adds as constraints the guesses whose opposite contradicts real time: a transaction
// that accessed the earlier chain returned before one that accessed the later chain was invoked.
func (g *graph) learnTimes(full *ordered) (learned bool) {
	for last, first := range full.first {
		after := full.next[last]
		if first != none && after > none && full.returned[first] < full.called[after] &&
			!slices.Contains(g.later[last], after) {
			g.require(int32(last), after)
			learned = true
		}
	}
	return learned
}

// guesses returns the guesses on which a cycle rests.
func (g *graph) guesses(s *search, cycle []int32, full *ordered) []guess {
	var all []guess
	for i := range cycle {
		if i == len(cycle)-1 && s.late != nil {
			break // This is the real-time edge.
		}
		var found *guess
		sure := false
		s.g.steps(s.level, cycle[i], func(to int32, why dependency) {
			if to != cycle[(i+1)%len(cycle)] {
				return
			}
			if why.kind == wr || why.kind == rt || g.next[why.old] != none ||
				slices.Contains(g.later[why.old], why.new) {
				sure = true
			} else {
				found = &guess{why.old, why.new, full.first[why.old]}
			}
		})
		if !sure && !slices.Contains(all, *found) {
			all = append(all, *found)
		}
	}
	return all
}

// An ordered graph has a total version order for each key.
type ordered struct {
	*graph
	// By version: the start of the chain that ends with it, and the earliest response and the latest
	// invocation among the transactions that accessed the chain that starts with it.
	first            []int32 // none unless the version ends a loose chain.
	returned, called []int
}

// complete returns a copy of the graph that has the loose versions of each key in the order that
// real time suggests.
func (g *graph) complete(l Level, order []int32) *ordered {
	v := *g.versions
	v.next = slices.Clone(v.next)
	full := &ordered{
		graph:    &graph{versions: &v, readersAt: g.readersAt, readers: g.readers},
		first:    slices.Repeat([]int32{none}, len(v.next)),
		returned: make([]int, len(v.next)), called: make([]int, len(v.next)),
	}
	calls := g.latestCalls(l, order)
	returns := g.earliestReturns(l, order)
	at := make([]int32, len(calls))
	for i, p := range order {
		at[p] = int32(i)
	}
	for k, loose := range v.loose {
		for _, w := range loose {
			full.called[w], full.returned[w] = g.span(l, w, calls, returns)
		}
		loose = slices.Clone(loose)
		slices.SortFunc(loose, func(a, b int32) int {
			return cmp.Or(cmp.Compare(full.called[a]+full.returned[a], full.called[b]+full.returned[b]),
				cmp.Compare(at[2*g.writer[a]], at[2*g.writer[b]]))
		})
		last := v.last(int32(k))
		for _, w := range loose {
			v.next[last] = w
			last = g.last(w)
			full.first[last] = w
		}
		if len(loose) > 0 {
			v.next[last] = none
		}
	}
	v.loose = make([][]int32, len(v.loose))
	return full
}

// earliestReturns returns for each place the earliest response among itself and its successors.
func (g *graph) earliestReturns(l Level, order []int32) []int {
	returns := make([]int, 2*g.nodes())
	for p := range returns {
		returns[p] = math.MaxInt / 4
		if t := p >> 1; t < len(g.h.Txns) && g.h.Txns[t].End == Committed {
			returns[p] = g.h.Txns[t].Return
		}
	}
	for _, p := range slices.Backward(order) {
		g.steps(l, p, func(to int32, _ dependency) { returns[p] = min(returns[p], returns[to]) })
	}
	return returns
}

// span returns the latest invocation and the earliest response among the transactions that accessed
// the chain from w. On a single key, sorting by their sum gives an acyclic order if one exists: as
// in the zone algorithm, a chain either occupies the whole time from that response to that
// invocation, or can be placed at any instant between them.
func (g *graph) span(l Level, w int32, calls, returns []int) (call, ret int) {
	call, ret = 0, math.MaxInt/4
	use := func(t int32) {
		call, ret = max(call, calls[2*t]), min(ret, returns[2*t])
	}
	use(g.writer[w])
	for ; w > none && l >= Serializable; w = g.next[w] {
		use(g.writer[w])
		for _, r := range g.readers[g.readersAt[w]:g.readersAt[w+1]] {
			use(r)
		}
	}
	return call, ret
}
