package workloads

import (
	"maps"
	"math"
	"slices"
)

// sums are what a counter can hold: all acknowledged additions, and any choice of the open ones.
type sums struct {
	sure        int64
	least, most int64
	open        int
	falls       bool          // There are additions below 0.
	deltas      map[int64]int // Of the open additions: how many there are of each.
	latest      reading       // The acknowledged addition that was called last.
}

// add takes an addition that did not fail.
func (s *sums) add(op *Op, delta int64) error {
	const bound = math.MaxInt64 / 4 // So no sum here overflows.
	if delta < -bound || delta > bound || s.least < -bound || s.most > bound {
		return inputErrorf(op.Line, "the sum of the additions overflows 64 bits")
	}
	s.falls = s.falls || delta < 0
	if op.End == OK {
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

// all returns the possible sums. They are not complete if there are more than a million.
//
// Of n equal additions, any number from 0 to n may have happened. Groups of 1, 2, 4 and so on, with
// the rest, give each of these numbers. So a few steps are enough, however large n is.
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
