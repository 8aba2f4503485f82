package explore

import "sync"

// persistentSets finds a node whose enabled actions form a persistent set. They form one if no
// other node can send that node anything new before it acts. For example, that holds for an
// acceptor while its leader waits for its response. It does not hold for a leader while another
// acceptor has yet to respond.
//
// Any action that such a node can take next is already enabled, and actions of different nodes
// commute. Every run from the state therefore has an equivalent run that starts with one of the
// node's actions, and the explorer takes only those. The rule does not apply if one of those
// actions spends a budget or adds evidence, because a violation may need the state before it. Both
// conditions are tested on the protocol's own transitions, in each state. See also lookahead.
type persistentSets struct {
	graph
	m *model

	mu    sync.Mutex // guards the fields below, and appends to part.futureSends
	queue []uint32
	seen  []uint32 // by part: the last search that visited it
	count uint32   // of searches
}

// futureSends caches what a part can still send if it receives only the messages in heard and
// spends only the budgets in mask.
type futureSends struct {
	hash  uint64 // of mask and heard
	mask  budgetSet
	heard messageSet
	sends messageSet
}

func newPersistentSets(m *model, g graph) *persistentSets {
	return &persistentSets{graph: g, m: m, seen: make([]uint32, len(g.first))}
}

// first moves the smallest persistent set of one node to the front of actions and returns its size.
// If there is none, it returns len(actions).
func (x *persistentSets) first(s *state, mask budgetSet, actions []step) int {
	m, all := x.m, len(actions)
	var count [maxParts]int
	for i := range actions {
		a := &actions[i]
		if a.budget != free || m.part(a.next).evidence != m.part(s.parts[a.node]).evidence {
			count[a.node] = all
		}
		count[a.node]++
	}
	best, fewest := -1, all
	for i, n := range count[:m.n] {
		if n > 0 && n < fewest && x.isPersistent(s, mask, i) {
			best, fewest = i, n
		}
	}
	if best < 0 {
		return all
	}
	n := 0
	for i := range actions {
		if int(actions[i].node) == best {
			actions[n], actions[i] = actions[i], actions[n]
			n++
		}
	}
	return n
}

func (x *persistentSets) isPersistent(s *state, mask budgetSet, node int) bool {
	p := x.m.part(s.parts[node])
	if x.m.dependsOnOtherCrashes(p) {
		return false
	}
	if node > 0 && s.left[replacement] > 0 && !x.m.part(s.parts[0]).data.HaveAllBegun() {
		return false // a client can enable the replacement of this node without sending it anything
	}
	news := x.m.inbox[node]
	for k := range news {
		news[k] &^= s.sent[k] | p.ignored[k].Load()
	}
	return !x.mayArrive(s, mask, node, &news)
}

// mayArrive reports whether any message in some has been sent, or can be sent before node idle
// acts. If idle is -1, every node may act.
func (x *persistentSets) mayArrive(
	s *state, mask budgetSet, idle int, some *messageSet,
) bool {
	sent, words := s.sent, x.m.words()
	for k := range words {
		if some[k]&sent[k] != 0 {
			return true
		}
	}
	for changed := true; changed; {
		changed = false
		for i := range x.m.n {
			if i == idle {
				continue
			}
			for k, w := range x.sends(x.m.part(s.parts[i]), mask, &sent)[:words] {
				if some[k]&w != 0 {
					return true
				}
				changed = changed || w&^sent[k] != 0
				sent[k] |= w
			}
		}
	}
	return false
}

// sends returns what a part can still send if it receives only messages in sent.
func (x *persistentSets) sends(
	p *part, mask budgetSet, sent *messageSet,
) *messageSet {
	want := futureSends{mask: mask & p.mask}
	want.hash = uint64(want.mask)
	for k := range x.m.words() {
		want.heard[k] = sent[k] & p.live[k]
		want.hash = (want.hash ^ want.heard[k]) * 0x9e3779b97f4a7c15
		want.hash ^= want.hash >> 32
	}
	if known := p.findFutureSends(&want); known != nil {
		return &known.sends
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if known := p.findFutureSends(&want); known != nil {
		return &known.sends
	}
	x.search(p.number, &want)
	var list []futureSends
	if known := p.futureSends.Load(); known != nil {
		list = *known
	}
	list = append(list, want) // invisible to readers of the old slice
	p.futureSends.Store(&list)
	return &list[len(list)-1].sends
}

func (p *part) findFutureSends(want *futureSends) *futureSends {
	if list := p.futureSends.Load(); list != nil {
		for i := range *list {
			s := &(*list)[i]
			if s.hash == want.hash && s.mask == want.mask && s.heard == want.heard {
				return s
			}
		}
	}
	return nil
}

// search computes s.sends by visiting all successors of a part.
func (x *persistentSets) search(id uint32, s *futureSends) {
	x.count++
	x.seen[id] = x.count
	for x.queue = append(x.queue[:0], id); len(x.queue) > 0; {
		last := len(x.queue) - 1
		id, x.queue = x.queue[last], x.queue[:last]
		for _, e := range x.of(id) {
			if !s.mask.allows(e.budget) || e.code < isLocal && s.heard[e.code/64]>>(e.code%64)&1 == 0 {
				continue
			}
			if e.out != 0 {
				for k, w := range x.m.outs.at(e.out) {
					s.sends[k] |= w
				}
			}
			if x.seen[e.next] != x.count {
				x.seen[e.next] = x.count
				x.queue = append(x.queue, e.next)
			}
		}
	}
}
