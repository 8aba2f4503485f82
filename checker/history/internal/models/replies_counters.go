package models

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// areCounters reports whether the replies of one kind of operation behave like versions, counts or
// opaque numbers, which coincide with small values by chance. A stray alone proves nothing, because
// a faulty store returns strays too (mutant history-one-stray-excuses-all).
func (l *Loader) areCounters(kind, writes []reply, past pastValues) bool {
	held, strays := 0, 0
	for _, r := range kind {
		if r.isStray {
			strays++
		} else if r.isHeld && !events.IsZero(r.value) {
			held++
		}
	}
	switch {
	case strays > 0 && strays >= 3*held: // Hardly any is a value.
		return true
	case 2*strays > held && increase(kind, ownKey): // Versions with gaps.
		return true
	case !slices.ContainsFunc(writes, func(r reply) bool { return r.isStray }):
		return false
	case kind[0].call.F != "write": // A few replies show little, but may continue those of writes.
		// Mutant history-versions-by-kind. A null shows that they are values, even if the rest fit.
		return !hasNull(kind) && l.areVersions(slices.Concat(writes, kind))
	default:
		return l.areVersions(writes) || areCounts(writes, past)
	}
}

// A versionScope maps a key to the counter from which it takes its versions.
type versionScope func(cell int32) int32

func ownKey(cell int32) int32 { return cell }
func wholeStore(int32) int32  { return 0 }

// areVersions reports whether replies count the updates of each key, or of the whole store (mutant
// history-versions-are-values). That they increase is not enough: so do previous values, if clients
// take their values from a counter (mutant history-increasing-values-are-versions).
func (l *Loader) areVersions(replies []reply) bool {
	return slices.ContainsFunc([]versionScope{ownKey, wholeStore}, func(scope versionScope) bool {
		return increase(replies, scope) && l.areDense(replies, scope)
	})
}

// number returns the integer in a reply, with or without quotes.
func (r reply) number() (n int64, ok bool) {
	n, err := strconv.ParseInt(string(bytes.Trim(r.value, `"`)), 10, 64)
	return n, err == nil
}

// hasNoVersion reports whether a reply may only mean that its key was missing.
func (r reply) hasNoVersion() bool {
	return events.IsNull(r.value) || (r.call.F != "write" && (events.IsZero(r.value) || r.is("-1")))
}

// increase reports whether replies are integers that never decrease in real-time order, and that
// increase from one write to the next.
func increase(replies []reply, scope versionScope) bool {
	byCall := slices.DeleteFunc(slices.Clone(replies), reply.hasNoVersion)
	byEnd := slices.Clone(byCall)
	slices.SortFunc(byCall, func(a, b reply) int { return cmp.Compare(a.call.At, b.call.At) })
	slices.SortFunc(byEnd, func(a, b reply) int { return cmp.Compare(a.call.End, b.call.End) })
	floor, writeFloor := map[int32]int64{}, map[int32]int64{} // The least possible next version.
	for _, r := range byCall {
		for ; byEnd[0].call.End < r.call.At; byEnd = byEnd[1:] {
			n, _ := byEnd[0].number()
			s := scope(byEnd[0].content.Cell)
			floor[s] = max(floor[s], n)
			if byEnd[0].call.F == "write" {
				writeFloor[s] = max(writeFloor[s], n+1)
			}
		}
		n, ok := r.number()
		s := scope(r.content.Cell)
		if !ok || n < floor[s] || (r.call.F == "write" && n < writeFloor[s]) {
			return false
		}
	}
	return true
}

// areDense reports whether the updates of each scope suffice to count from its least reply to its
// greatest. An operation other than a write may name the next version.
func (l *Loader) areDense(replies []reply, scope versionScope) bool {
	updates, least := map[int32]int64{}, map[int32]int64{}
	for i := range l.ops {
		if o := &l.ops[i]; !o.IsRead() {
			updates[scope(o.Program[0].Cell)]++
		}
	}
	for _, r := range replies {
		n, _ := r.number()
		s := scope(r.content.Cell)
		switch first, ok := least[s]; {
		case r.hasNoVersion() && r.call.F == "write":
			updates[s]--
		case !r.hasNoVersion() && (!ok || n < first):
			least[s] = n
		}
	}
	return !slices.ContainsFunc(replies, func(r reply) bool {
		n, _ := r.number()
		s := scope(r.content.Cell)
		if r.call.F == "write" {
			n++
		}
		return !r.hasNoVersion() && n-least[s] > updates[s]
	})
}

// areCounts reports whether writes return small counts, such as of acknowledgments, or a constant
// (mutant history-counts-are-values). A value is replaced at most as often as it is written, and a
// quarter of the replies must exceed that.
func areCounts(writes []reply, past pastValues) bool {
	returned, distinct := map[search.Content]int{}, map[int64]bool{}
	surplus, isSmall, hasZero := 0, true, false
	for _, r := range writes {
		n, ok := r.number()
		if !ok {
			return false
		}
		distinct[n] = true
		isSmall = isSmall && n >= 0 && n < 100
		hasZero = hasZero || n == 0
		returned[r.content]++
		if (r.isHeld || r.isStray) && returned[r.content] > len(past.writers[r.content]) {
			surplus++
		}
	}
	// Among many numbers, 0 is the sentinel of a store that returns values.
	isCode := len(distinct) <= 2 || (isSmall && (!hasZero || (len(distinct) == 3 && distinct[2])))
	return isCode && 4*surplus >= len(writes)
}
