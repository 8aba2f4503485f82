package model

import (
	"math/rand/v2"
	"slices"

	"paxoscommit/checker/history/internal/search"
)

// forgottenValues is a Bloom filter of the values of pruned and failed writes, of about 10 MB at
// most. Without it, a read of such a value would count as one of an unwritten value, and be
// Unknown. A stale reply would pass as an acknowledgment (mutant history-pruning-forgets-values).
type forgottenValues map[uint32]uint64

// filterBits returns the word of a value in forgottenValues, and its bits there.
func (s *names) filterBits(v int64) (word uint32, bits uint64) {
	// Unlike a string, any other value that is no integer gets another number once it is forgotten.
	if text := s.Words[v]; text != "" && text[0] != '"' {
		v = search.Text(text)
	}
	var random rand.PCG
	random.Seed(uint64(v), 0)
	hash := random.Uint64()
	for range 7 {
		bits |= 1 << (hash % 64)
		hash /= 64
	}
	return uint32(hash % (1 << 18)), bits
}

// NotePruned records the value that a dropped operation wrote, and its cell.
func (l *Loader) NotePruned(o *search.Operation) {
	if in := o.Program[len(o.Program)-1]; !in.Observes() {
		l.NoteForgotten(in.Arg)
		l.prunedCells[in.Cell] = true
	}
}

// ForgetReplies follows a pass of pruning. kept has the index of each remaining operation, by ID.
// All replies so far look like acknowledgments, but later ones may show that they are not. Those in
// a register that has lost a write can then no longer be tested. So one of each kind of operation
// stays, and prevents a pass.
func (l *Loader) ForgetReplies(kept map[int]int) {
	testable := func(c *Call) int {
		if i, isKept := kept[c.ID]; isKept && !l.prunedCells[l.Ops[i].Program[0].Cell] {
			return i
		}
		return -1
	}
	all, hasPruned := l.Replies, map[string]bool{}
	l.Replies = nil
	for _, r := range all {
		r.op = testable(r.call)
		if !r.isPruned() || !hasPruned[r.call.F] {
			l.Replies = append(l.Replies, r)
		}
		hasPruned[r.call.F] = hasPruned[r.call.F] || r.isPruned()
	}
	l.lostQuietWrite = l.lostQuietWrite ||
		slices.ContainsFunc(l.Calls, func(c *Call) bool { return c.isQuietWrite() && testable(c) < 0 })
}

// NoteForgotten records a value whose write is not among the operations.
func (l *Loader) NoteForgotten(v int64) {
	word, bits := l.filterBits(v)
	l.forgotten[word] |= bits
}

// MayBeForgotten reports whether a dropped operation may have tried to write a value.
func (l *Loader) MayBeForgotten(v int64) bool {
	word, bits := l.filterBits(v)
	return l.forgotten[word]&bits == bits
}
