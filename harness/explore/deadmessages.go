package explore

import "slices"

// findLive computes the live messages of each part: those that affect it or any of its successors.
// All others are dead, and states that differ only in dead messages are equivalent.
//
// That is sound if the listed transitions include each one that can happen, which reachability
// establishes, and if no property reads the messages. A successor's live messages are among those
// of its part, so a dead message stays dead.
func (l *lookahead) findLive() {
	for _, id := range l.parts {
		p := l.m.part(id)
		p.live = messageSet{}
		for _, e := range l.of(id) {
			if e.code < isLocal {
				p.live.add(int(e.code))
			}
		}
	}
	for changed := true; changed; {
		changed = false
		for _, id := range slices.Backward(l.parts) {
			if l.canceler.stop() {
				return
			}
			p := l.m.part(id)
			for _, e := range l.of(id) {
				changed = p.live.unite(&l.m.part(e.next).live) || changed
			}
		}
	}
}

// prune removes the dead messages.
func (m *model) prune(s *state) {
	var live messageSet
	words := m.words()
	for i := range m.n {
		p := m.part(s.parts[i])
		for k := range words {
			live[k] |= p.live[k]
		}
	}
	for k := range words {
		s.sent[k] &= live[k]
	}
}
