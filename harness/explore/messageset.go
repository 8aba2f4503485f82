package explore

import "math/bits"

// messageSet is a set of messages between nodes, with one bit for each message number.
type messageSet [sentWords]uint64

func (s *messageSet) has(id int) bool { return s[id/64]>>(id%64)&1 == 1 }
func (s *messageSet) add(id int)      { s[id/64] |= 1 << (id % 64) }

// all iterates over the message numbers in increasing order.
func (s *messageSet) all(yield func(int) bool) {
	for k := range s {
		for w := s[k]; w != 0; w &= w - 1 {
			if !yield(64*k + bits.TrailingZeros64(w)) {
				return
			}
		}
	}
}

// contains reports whether t is a subset of s.
func (s *messageSet) contains(t *messageSet) bool {
	for k := range s {
		if t[k]&^s[k] != 0 {
			return false
		}
	}
	return true
}

// unite adds the messages of t, and reports whether s has changed.
func (s *messageSet) unite(t *messageSet) bool {
	var added uint64
	for k := range s {
		added |= t[k] &^ s[k]
		s[k] |= t[k]
	}
	return added != 0
}

// intersect keeps only the messages of t, and reports whether s has changed.
func (s *messageSet) intersect(t *messageSet) bool {
	var removed uint64
	for k := range s {
		removed |= s[k] &^ t[k]
		s[k] &= t[k]
	}
	return removed != 0
}

// without returns the messages that are not in t.
func (s *messageSet) without(t *messageSet) (rest messageSet) {
	for k := range s {
		rest[k] = s[k] &^ t[k]
	}
	return rest
}
