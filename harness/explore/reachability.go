package explore

import "slices"

// reachability is the static analysis that the reductions build on. It over-approximates the parts
// that each node can reach, and the messages that can arrive at each part, without visiting a
// global state.
//
// It is an abstract interpretation with this invariant: every reachable global state lies within
// the bounds of each of its parts, and of each message that was sent. A message is delivered to a
// part only if their bounds are compatible. That excludes a response before its request, and an
// abort after the same sender's commit. With two transactions, such impossible orders would give a
// node a hundred times the parts that it really has.
type reachability struct {
	m        *model
	order    []uint32     // the parts reached so far
	parts    []*reachable // by part; nil if not reached
	sent     messageSet   // the messages reached so far
	messages [maxMessages]sendable
	clock    int // advances whenever bounds widen
}

// bounds describes a set of global states.
type bounds struct {
	must messageSet        // sent in all of them
	may  messageSet        // any other message is sent in none of them
	left [numBudgets]uint8 // the most that remains of each budget
}

// widen extends b to the states of c, and reports whether b has changed.
func (b *bounds) widen(c *bounds) bool {
	fewer, more, before := b.must.intersect(&c.must), b.may.unite(&c.may), b.left
	for k, n := range c.left {
		b.left[k] = max(b.left[k], n)
	}
	return fewer || more || b.left != before
}

// narrow restricts b to the states that are also in c.
func (b *bounds) narrow(c *bounds) {
	b.must.unite(&c.must)
	b.may.intersect(&c.may)
	for k, n := range c.left {
		b.left[k] = min(b.left[k], n)
	}
}

// reachable bounds the states in which a node is at one part.
type reachable struct {
	bounds
	widened, expanded int // by the clock
}

// sendable bounds the states in which one message has been sent.
type sendable struct {
	bounds
	widened int
	causes  []messageSet // it is first sent after all messages of one of these minimal sets
}

// reach runs the analysis to its fixed point. It returns nil if it is canceled, or if the model
// fails.
func (m *model) reach(h *canceler) *reachability {
	f := &reachability{m: m}
	for _, id := range m.initialParts() {
		f.arrive(id, &bounds{left: m.init.left})
	}
	for before := -1; before != f.clock; {
		before = f.clock
		for i := 0; i < len(f.order); i++ {
			f.expand(m.part(f.order[i]))
			if m.Err() != nil || h.stop() {
				return nil
			}
		}
	}
	f.ignoreImpossible()
	return f
}

func (f *reachability) tick() int {
	f.clock++
	return f.clock
}

// arrive records that a node can be at a part in the states of b.
func (f *reachability) arrive(id uint32, b *bounds) {
	for int(id) >= len(f.parts) {
		f.parts = append(f.parts, nil)
	}
	if r := f.parts[id]; r == nil {
		f.parts[id], f.order = &reachable{bounds: *b, widened: f.tick()}, append(f.order, id)
	} else if r.widen(b) {
		r.widened = f.tick()
	}
}

// expand follows those transitions of a part whose bounds have widened since the last call.
func (f *reachability) expand(p *part) {
	m, r := f.m, f.parts[p.number]
	f.admitMessages(p, r)
	since := r.expanded
	r.expanded = f.clock
	if r.widened > since {
		f.expandLocal(p, r)
	}
	inbox := m.inbox[p.data.Node()]
	inbox.intersect(&r.may)
	for id := range inbox.all {
		if msg := &f.messages[id]; max(r.widened, msg.widened) > since {
			if e := m.delivery(p, id); !p.isNoop(e) {
				both := r.bounds
				both.narrow(&msg.bounds)
				f.follow(e, &both)
			}
		}
	}
}

func (f *reachability) expandLocal(p *part, r *reachable) {
	for _, o := range f.m.localActions(p) {
		if b := r.bounds; o.budget == free {
			f.follow(o.edge, &b)
		} else if b.left[o.budget] > 0 {
			b.left[o.budget]--
			f.follow(o.edge, &b)
		}
	}
	if f.m.dependsOnOtherCrashes(p) {
		b := r.bounds
		b.left[crash] = 0
		f.follow(f.m.makeCrashFree(p), &b)
	}
}

// admitMessages widens the bounds of a part by the messages that other nodes can send while its
// node stays there. A census admits every message, so that its counts do not depend on the
// precision of this analysis.
func (f *reachability) admitMessages(p *part, r *reachable) {
	rest := f.sent.without(&r.may)
	for id := range rest.all {
		msg := &f.messages[id]
		if f.m.cfg.census || f.m.receiver[id].sender != uint8(p.data.Node()) &&
			msg.may.contains(&r.must) && msg.hasCauseIn(&r.may) {
			r.may.add(id)
			r.widened = f.tick()
		}
	}
}

func (s *sendable) hasCauseIn(set *messageSet) bool {
	for i := range s.causes {
		if set.contains(&s.causes[i]) {
			return true
		}
	}
	return false
}

// follow records a transition from the states of b.
func (f *reachability) follow(e edge, b *bounds) {
	after := *b
	if e.out != 0 {
		out := f.m.outs.at(e.out)
		after.must.unite(out)
		after.may.unite(out)
		first := out.without(&b.must)
		for id := range first.all {
			f.send(id, &b.must, &after)
		}
	}
	f.arrive(e.next, &after)
}

// send records that a message can be sent after those of cause, which leads to the states of b.
func (f *reachability) send(id int, cause *messageSet, b *bounds) {
	msg := &f.messages[id]
	companions := b.may.without(&msg.may)
	if !f.sent.has(id) {
		f.sent.add(id)
		msg.must = b.must
	}
	if msg.widen(b) {
		msg.widened = f.tick()
	}
	for other := range companions.all { // these states also lie within the other message's bounds
		f.messages[other].may.add(id)
		f.messages[other].widened = f.tick()
	}
	if !msg.hasCauseIn(cause) {
		isImplied := func(c messageSet) bool { return c.contains(cause) }
		msg.causes = append(slices.DeleteFunc(msg.causes, isImplied), *cause)
		f.tick()
	}
}

// ignoreImpossible turns each delivery that cannot happen into a no-op. That changes no reachable
// global state, and lets the reductions treat the local transitions as complete.
func (f *reachability) ignoreImpossible() {
	for _, id := range f.order {
		p := f.m.part(id)
		for k, w := range f.m.inbox[p.data.Node()].without(&f.parts[id].may) {
			p.ignored[k].Or(w)
		}
	}
}
