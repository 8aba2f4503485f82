package isolation

import (
	"math"
	"slices"
)

// searchSteps bounds the search for the shortest cycle. A longer cycle proves the violation just
// as well.
const searchSteps = 50_000_000

// A place, in this file, is a node paired with the kind of edge by which it was entered; see
// graph.steps.

// A proof is the evidence that a level is violated. Either waits marks the places on or after
// cycles, which the topological sort left over, or late lists transactions that violate real-time
// order.
type proof struct {
	g     *graph
	level Level
	waits []int32
	late  []int32
}

// A search finds the cycles of a proof, by a backward breadth-first search from each place.
type search struct {
	*proof
	ends     []int32 // Places from which to search. Each is on a cycle.
	beforeAt []int32 // By place: the offset of its predecessors in before.
	before   []int32
	found    []int32 // By place: the number of the search that last reached it.
	to       []int32 // By place: its successor in that search.
	number   int32
	steps    int // How many edges were followed.
}

func (p *proof) search() *search {
	n := 2 * p.g.nodes()
	s := &search{
		proof: p, ends: p.late, beforeAt: make([]int32, n+1),
		found: make([]int32, n), to: make([]int32, n),
	}
	edges := func(visit func(from, to int32)) {
		for from := int32(0); int(from) < n; from++ {
			if (p.waits == nil || p.waits[from] > 0) && (p.level == SnapshotIsolation || from&1 == 0) {
				p.g.steps(p.level, from, func(to int32, _ dependency) { visit(from, to) })
			}
		}
	}
	edges(func(_, to int32) { s.beforeAt[to+1]++ })
	for place := range n {
		s.beforeAt[place+1] += s.beforeAt[place]
	}
	s.before = make([]int32, s.beforeAt[n])
	at := slices.Clone(s.beforeAt)
	edges(func(from, to int32) {
		s.before[at[to]] = from
		at[to]++
	})
	if p.waits != nil {
		s.ends = s.onCycles()
	}
	return s
}

// preceding returns the direct predecessors of a place.
func (s *search) preceding(place int32) []int32 {
	return s.before[s.beforeAt[place]:s.beforeAt[place+1]]
}

// txn returns the transaction of a place, or none for the node of a key.
func (s *search) txn(place int32) int32 {
	if int(place>>1) >= len(s.g.h.Txns) {
		return none
	}
	return place >> 1
}

// onCycles returns the places of transactions that are on cycles, by Tarjan's algorithm for
// strongly connected components. In a long history, most places only lie between cycles, and a
// search from each of them would use up the budget.
func (s *search) onCycles() (ends []int32) {
	const done = math.MaxInt32
	low := make([]int32, len(s.waits)) // By place: the lowest height on the stack that it reaches.
	var stack []int32
	var visit func(place int32)
	visit = func(place int32) {
		stack = append(stack, place)
		height := int32(len(stack))
		low[place] = height
		for _, p := range s.preceding(place) {
			if low[p] == 0 {
				visit(p)
			}
			low[place] = min(low[place], low[p])
		}
		if low[place] < height {
			return
		}
		component := stack[height-1:]
		cyclic := len(component) > 1 || slices.Contains(s.preceding(place), place)
		for _, p := range component {
			low[p] = done
			if cyclic && p&1 == 0 && s.txn(p) != none {
				ends = append(ends, p)
			}
		}
		stack = stack[:height-1]
	}
	for p := range int32(len(low)) { // Most edges lead to earlier nodes, so recursion stays shallow.
		if low[p] == 0 {
			visit(p)
		}
	}
	slices.Sort(ends)
	return ends
}

// begins reports whether a path from place to end proves the violation.
func (s *search) begins(place, end int32) bool {
	if s.waits != nil {
		return place == end
	}
	t := s.txn(place)
	return t != none && s.g.h.Txns[end>>1].returnedBefore(s.g.h.Txns[t].Call)
}

// cycle returns the transactions of a shortest cycle through end, and its length, if that is at
// most radius. Each place has an edge to the next. The last has a dependency or a real-time edge to
// the first. A shortest cycle needs only one real-time edge: if it has two, the one with the
// earlier response precedes both invocations.
func (s *search) cycle(end int32, radius int) ([]int32, int) {
	s.number++
	border := []int32{end}
	for steps := 1; steps <= radius && len(border) > 0; steps++ {
		var next []int32
		for i := 0; i < len(border); i++ {
			for _, p := range s.preceding(border[i]) {
				s.steps++
				if s.found[p] == s.number {
					continue
				}
				s.found[p], s.to[p] = s.number, border[i]
				switch {
				case s.begins(p, end):
					return s.trace(p, end), steps
				case s.txn(p) == none:
					border = append(border, p) // The node of a key does not count as an edge.
				default:
					next = append(next, p)
				}
			}
		}
		border = next
	}
	return nil, 0
}

// trace follows the path that cycle found.
func (s *search) trace(begin, end int32) []int32 {
	path := []int32{begin}
	for p := s.to[begin]; p != end; p = s.to[p] {
		if s.txn(p) != none {
			path = append(path, p)
		}
	}
	if begin != end {
		path = append(path, end)
	}
	return path
}

// shortest returns a shortest cycle. It tries all places with a small radius first, because most
// violations take two or three transactions.
func (s *search) shortest() []int32 {
	for radius := 1; ; radius *= 2 {
		var best []int32
		most := radius
		for _, end := range s.ends {
			if cycle, steps := s.cycle(end, most); cycle != nil {
				best, most = cycle, steps-1
			}
			if most == 0 || s.steps > searchSteps {
				break
			}
		}
		if best == nil && s.steps > searchSteps {
			best, _ = s.cycle(s.ends[0], len(s.found))
		}
		if best != nil {
			return best
		}
	}
}
