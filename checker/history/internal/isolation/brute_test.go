package isolation

import "slices"

// The brute-force reference executes the transactions in every order, on a store that provides each
// level by construction. It does not use dependencies.

// A store holds all states that each key had, the newest last.
type store [][][]int32

type brute struct {
	h      *History
	level  Level
	within []bool  // Transactions that are yet to run.
	marks  [][]int // By transaction: how many states each key had when it took its snapshot.
}

// bruteHolds reports whether some order of the transactions, with some subset of the indeterminate
// ones, explains every read.
func bruteHolds(h *History, level Level) bool {
	var open []int
	for t := range h.Txns {
		if h.Txns[t].End == Open {
			open = append(open, t)
		}
	}
	for choice := range 1 << len(open) {
		b := brute{h: h, level: level, marks: make([][]int, len(h.Txns))}
		for t := range h.Txns {
			i := slices.Index(open, t)
			b.within = append(b.within, h.Txns[t].End == Committed || i >= 0 && choice>>i&1 == 1)
		}
		state := make(store, h.Keys)
		for k := range state {
			state[k] = [][]int32{nil}
		}
		if b.run(state) {
			return true
		}
	}
	return false
}

// run reports whether the remaining transactions can run on this store.
func (b *brute) run(s store) bool {
	done := true
	for t, waits := range b.within {
		if !waits {
			continue
		}
		done = false
		if b.level == StrictSerializable && b.mustWait(t) {
			continue
		}
		if b.level == SnapshotIsolation && b.marks[t] == nil {
			for k := range s {
				b.marks[t] = append(b.marks[t], len(s[k]))
			}
			if b.run(s) {
				return true
			}
			b.marks[t] = nil
			continue
		}
		if next, ok := b.commit(t, s); ok {
			b.within[t] = false
			if b.run(next) {
				return true
			}
			b.within[t] = true
		}
	}
	return done
}

// mustWait reports whether another transaction that has not run returned before the call of t.
func (b *brute) mustWait(t int) bool {
	for u, waits := range b.within {
		if waits && b.h.Txns[u].End == Committed && b.h.Txns[u].Return < b.h.Txns[t].Call {
			return true
		}
	}
	return false
}

// commit runs a transaction at one moment, with its reads as the level allows them.
func (b *brute) commit(t int, s store) (store, bool) {
	txn := &b.h.Txns[t]
	next := slices.Clone(s)
	wrote := map[int32][]int32{}
	for _, op := range txn.Ops {
		k := op.Key
		states := s[k]
		if b.level == SnapshotIsolation {
			states = states[:b.marks[t][k]]
		}
		newest := states[len(states)-1]
		own, changed := wrote[k]
		switch {
		case !op.Read:
			if b.level == SnapshotIsolation && len(states) < len(s[k]) {
				return nil, false // The first transaction to commit wins.
			}
			if !changed {
				own = newest
			}
			if !b.h.Lists {
				own = nil
			}
			wrote[k] = append(slices.Clone(own), op.Value)
		case txn.End == Open:
		case changed:
			if !slices.Equal(own, op.Saw) {
				return nil, false
			}
		case b.level == ReadCommitted:
			if !slices.ContainsFunc(states, func(x []int32) bool { return slices.Equal(x, op.Saw) }) {
				return nil, false
			}
		case !slices.Equal(newest, op.Saw):
			return nil, false
		}
	}
	for k, state := range wrote {
		next[k] = append(slices.Clone(next[k]), state)
	}
	return next, true
}
