package isolation

import (
	"cmp"
	"maps"
	"slices"
)

// countMisses counts stale reads and lost writes. A read that misses a write is stale if a later
// read observes that write or a successor of it. If none does, and at least two transactions miss
// the write, it is lost.
func (s *counter) countMisses() {
	seen := s.lastSeen()
	missing := map[int32][]Miss{} // By version.
	stale, gone := &s.counts[StaleRead], &s.counts[LostWrite]
	s.eachMiss(func(r int32, key, version int32) {
		m := Miss{int(s.writer[version]), int(r), key, version - int32(s.h.Keys)}
		if seen[version] <= s.h.Txns[r].Call {
			missing[version] = append(missing[version], m)
			return
		}
		if stale.Found++; stale.Found == 1 {
			stale.Missed = []Miss{m}
		}
	})
	gone.Whole = true
	for _, version := range slices.Sorted(maps.Keys(missing)) {
		m := missing[version]
		gone.Missed = append(gone.Missed, m[0])
		if len(m) < 2 {
			continue
		}
		gone.Found++
		for _, other := range s.txns[m[0].Writer].writes {
			if other.version != version && seen[other.version] > s.h.Txns[m[0].Reader].Call {
				gone.Whole = false
			}
		}
	}
	if gone.Found <= stale.Found { // A client with stale reads may overwrite what it missed.
		gone.Found = 0
	}
}

// eachMiss calls visit for each committed read that should have observed a later version: one that
// committed before the reader began.
func (s *counter) eachMiss(visit func(reader, key, version int32)) {
	calls := s.committed(func(txn *Txn) int { return txn.Call })
	returns := s.committed(func(txn *Txn) int { return txn.Return })
	newest := make([]int32, s.h.Keys) // By key: the returned version whose transaction began last.
	ended := make([]int, s.h.Keys)    // By key: how many writes have returned.
	call := func(version int32) int { return s.h.Txns[s.writer[version]].Call }
	for _, r := range calls {
		for ; len(returns) > 0 && s.h.Txns[returns[0]].Return < s.h.Txns[r].Call; returns = returns[1:] {
			for _, w := range s.txns[returns[0]].writes {
				if ended[w.key]++; ended[w.key] == 1 || call(w.version) > call(newest[w.key]) {
					newest[w.key] = w.version
				}
			}
		}
		for _, read := range s.txns[r].reads {
			if ended[read.key] == 0 {
				continue
			}
			s.counts[StaleRead].Chances++
			if v := s.newer(r, read, newest[read.key]); v != none {
				visit(r, read.key, v)
			}
		}
	}
	for _, n := range ended {
		s.counts[LostWrite].Chances += n
	}
}

// newer returns a version that a read should have observed instead, or none. newest committed
// before the reader began.
func (s *counter) newer(r int32, read touch, newest int32) int32 {
	for _, t := range s.after[read.version] {
		at := find(s.txns[t].writes, read.key) // Several keys may share an unwritten version.
		if at >= 0 && t != r && s.h.Txns[t].returnedBefore(s.h.Txns[r].Call) {
			return s.txns[t].writes[at].version
		}
	}
	w := s.writer[read.version]
	if newest != read.version && w != s.writer[newest] &&
		(w < 0 || s.h.Txns[w].returnedBefore(s.h.Txns[s.writer[newest]].Call)) {
		return newest
	}
	return none
}

// committed returns the committed transactions, sorted by the given time.
func (s *counter) committed(moment func(*Txn) int) []int32 {
	var order []int32
	for t := range s.h.Txns {
		if s.h.Txns[t].End == Committed {
			order = append(order, int32(t))
		}
	}
	slices.SortFunc(order, func(a, b int32) int {
		return cmp.Compare(moment(&s.h.Txns[a]), moment(&s.h.Txns[b]))
	})
	return order
}

// lastSeen returns for each written version the latest invocation of a transaction that read it or
// a successor of it.
func (s *counter) lastSeen() []int {
	seen := slices.Repeat([]int{-1}, len(s.writer))
	for t, txn := range s.txns {
		for _, r := range txn.reads {
			if s.h.Txns[t].End == Committed {
				seen[r.version] = max(seen[r.version], s.h.Txns[t].Call)
			}
		}
	}
	looked := make([]bool, len(s.writer))
	var look func(v int32) int
	look = func(v int32) int {
		if !looked[v] {
			looked[v] = true
			for _, t := range s.after[v] {
				seen[v] = max(seen[v], look(s.txns[t].writes[find(s.txns[t].writes, s.key[v])].version))
			}
		}
		return seen[v]
	}
	for v := range slices.Backward(seen) { // Successors first, so the recursion stays shallow.
		if s.writer[v] >= 0 { // A value that no transaction wrote has no key, and cannot be missed.
			look(int32(v))
		}
	}
	return seen
}
