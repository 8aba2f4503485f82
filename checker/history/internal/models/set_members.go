package models

import (
	"maps"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// setState is what the loader keeps to translate the whole reads of sets.
type setState struct {
	tallies     map[string]*setTally // By key.
	pendingAdds []*Call              // In invocation order. The next read drops those that have ended.
}

// A setTally summarizes the adds and the removes of one set that have ended.
type setTally struct {
	surplus  map[int32]int // By cell: its adds that did not fail, minus its removals. Never 0.
	removals []removal     // In the order of their responses.
}

// A removal is a successful remove.
type removal struct {
	cell int32
	end  int // The position of its response.
}

func (l *Loader) tally() *setTally {
	if l.sets.tallies[l.scope] == nil {
		l.sets.tallies[l.scope] = &setTally{surplus: map[int32]int{}}
	}
	return l.sets.tallies[l.scope]
}

func (t *setTally) count(cell int32, n int) {
	t.surplus[cell] += n
	if t.surplus[cell] == 0 {
		delete(t.surplus, cell)
	}
}

// members translates the result of a read into a test of each value that it lists or may have
// missed. A test of all values that the set has ever held would make a history quadratic.
//
// An untested value is absent in every linearization of the other operations. The set starts empty,
// so each removal needs an add of its own before it. The value has had as many removals before the
// read began as adds that may have preceded the read's response, so no add is left. Mutants
// history-set-skips-late-remove and history-set-skips-pending-add each test too few values.
func (l *Loader) members(result *events.Event) (search.Program, error) {
	const want = "the result of a read must be a list of the members"
	expected, t := map[int32]int64{}, l.tally()
	members, ok := events.Items(nil, result.Value)
	for _, member := range members {
		v, valued := l.given(member)
		if !valued {
			return nil, events.Errorf(result.Line, "%s%s", want, listAdvice(member))
		}
		expected[l.cell(l.text(v))] = present
	}
	if !ok {
		return nil, events.Errorf(result.Line, want)
	}
	cells := slices.AppendSeq(slices.Collect(maps.Keys(expected)), maps.Keys(t.surplus))
	for i := len(t.removals) - 1; i >= 0 && t.removals[i].end > l.current.At; i-- {
		cells = append(cells, t.removals[i].cell)
	}
	hasEnded := func(c *Call) bool { return c.Outcome != 0 }
	l.sets.pendingAdds = slices.DeleteFunc(l.sets.pendingAdds, hasEnded)
	for _, c := range l.sets.pendingAdds {
		if v, ok := l.given(c.Value); ok && c.Key == l.current.Key {
			cells = append(cells, l.cell(l.text(v)))
		}
	}
	slices.Sort(cells)
	cells = slices.Compact(cells)
	program := make(search.Program, len(cells))
	for i, c := range cells {
		program[i] = search.Expect.On(c, expected[c]) // The zero value is absent.
	}
	return program, nil
}

// ReadsAllCells implements search.Origin.
func (s *Source) ReadsAllCells(id int) bool { return s.Model == ModelSet && s.Call(id).F == "read" }
