package workloads

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// sums are the possible values of a counter: all acknowledged additions, plus any subset of the
// indeterminate ones.
type sums struct {
	initial     int64 // It is part of each sum.
	isSeeded    bool  // The initial value was given.
	sure        int64
	least, most int64
	open        int
	falls       bool          // Some addition is negative.
	deltas      map[int64]int // The number of indeterminate additions with each delta.
	latest      reading       // The acknowledged addition that was called last.
}

// startAt adds the initial value to each sum. Call it at most once.
func (s *sums) startAt(initial int64) {
	s.initial, s.isSeeded = initial, true
	s.sure, s.least, s.most = s.sure+initial, s.least+initial, s.most+initial
}

// initialNotes explains the part of the initial value in a violation. isTooHigh specifies whether
// the first checked read exceeds every possible sum.
func (s *sums) initialNotes(isTooHigh bool) []string {
	switch {
	case s.initial != 0:
		return []string{fmt.Sprintf("The initial value %d counts as an addition.", s.initial)}
	case isTooHigh && !s.isSeeded:
		return []string{"The checker assumes that a counter starts at 0. If this one did not, give " +
			`its initial value in an "open" event, or with --initial.`}
	default:
		return nil
	}
}

// add records a successful or an indeterminate addition.
func (s *sums) add(op *Op, delta int64) error {
	const bound = math.MaxInt64 / 4 // Keeps the sums here from overflowing.
	if delta < -bound || delta > bound || s.least < -bound || s.most > bound {
		return inputErrorf(op.Line, "the sum of the additions overflows 64 bits")
	}
	s.falls = s.falls || delta < 0
	if op.End == events.OK {
		s.sure, s.least, s.most = s.sure+delta, s.least+delta, s.most+delta
		if op.Call > s.latest.call {
			s.latest = reading{call: op.Call, line: op.Line, value: delta}
		}
		return nil
	}
	s.least, s.most = s.least+min(delta, 0), s.most+max(delta, 0)
	if s.deltas == nil {
		s.deltas = map[int64]int{}
	}
	s.deltas[delta]++
	s.open++
	return nil
}

// A sumSet is a set of sums in ascending order.
type sumSet []int64

func (s sumSet) has(sum int64) bool {
	_, found := slices.BinarySearch(s, sum)
	return found
}

// all returns the possible sums. Above about a million sums, it stops and reports that the set is
// incomplete.
//
// Of n equal additions, any number from 0 to n may have taken effect. Groups of 1, 2, 4 and so on,
// plus the remainder, yield each such number in O(log n) steps.
func (s *sums) all() (possible sumSet, complete bool) {
	const most = 1 << 20
	possible = sumSet{s.sure}
	for _, delta := range slices.Sorted(maps.Keys(s.deltas)) {
		for group, left := 1, s.deltas[delta]; left > 0; group *= 2 {
			group = min(group, left)
			left -= group
			if possible = possible.orWith(delta * int64(group)); len(possible) > most {
				return possible, false
			}
		}
	}
	return possible, true
}

// orWith returns the sums without and with one more addition.
func (s sumSet) orWith(delta int64) sumSet {
	if delta == 0 {
		return s
	}
	all := make(sumSet, 0, 2*len(s))
	for i, j := 0, 0; i < len(s) || j < len(s); {
		var next int64
		switch {
		case j == len(s) || i < len(s) && s[i] <= s[j]+delta:
			next = s[i]
			i++
		default:
			next = s[j] + delta
			j++
		}
		if len(all) == 0 || all[len(all)-1] != next {
			all = append(all, next)
		}
	}
	return all
}
