package explore

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"paxoscommit/harness"
)

// An action is *independent* at a part if it does not matter when it happens there. For example, a
// resource manager sends PREPARE to its own database. Whatever else happens meanwhile, the result
// is the same. Three things must hold:
//
//   - It needs no budget.
//   - It adds no evidence (checker.Monitor.AppendEvidence).
//   - It commutes with everything that may still happen to the part: both orders lead to the same
//     part and the same messages. Or what happens undoes it.
//
// Actions of different nodes always commute, because messages wait. So in a state with an
// independent action, the explorer takes only that one. This hides no violation. Each run from
// there has a twin that begins with the action, and shows the same evidence in the same order. The
// action may add other facts, such as a decision. If they break a property, they also do so when
// they come early. (This is a persistent set of one action: Godefroid, "Partial-Order Methods for
// the Verification of Concurrent Systems", 1996.)
//
// What may still happen to a part depends on the messages that can still come. So before it
// explores, the explorer lists for each action the messages after which it would not be independent
// any more:
//
//  1. It pretends that every message that any node could send is always there, and collects all
//     parts that a node could come to (finder).
//  2. For each part and action it lists the messages that do not commute with the action there. For
//     example, an abort that overtakes PREPARE leads to another state than one that follows it.
//  3. An action must stay independent whatever else happens. So the explorer adds to each list
//     those of the parts one event later, until no list grows any more.
//
// It does so for each set of budgets that are not spent. While it explores, an action is
// independent if none of the messages in its list was sent or can still be sent (news.canCome).
type lookahead struct {
	graph
	m          *model
	canceler   *canceler
	words      int // how many words a set of messages has
	codes      map[harness.Action]uint16
	parts      []uint32    // those that a node can come to
	alwaysSent []uint64    // by part: messages that have been sent on every way to it
	spent      []budgetSet // by part: the budgets spent there that its actions or crashes need
	masks      []budgetSet // by part: the budgets that can matter from it on
	solved     [1 << numBudgets]*solution
	after      []int32 // see pairUp
	needs      []need  // see findUnless
}

// graph says what can happen to each part.
type graph struct {
	events []event  // those of part p from first[p] to first[p+1], by code
	first  []uint32 // by part
}

func (g *graph) of(id uint32) []event { return g.events[g.first[id]:g.first[id+1]] }

// budgetSet is a set of budgets.
type budgetSet uint16

// event is something that can change a part, or lets its node send something.
type event struct {
	edge
	code      uint16 // of the message that arrives, or isOwn and that of an action, or becomeSafe
	budget    budget
	invisible bool // it needs no budget and adds no evidence
}

// becomeCrashFree is the event after which no node can crash any more.
const becomeCrashFree = ^uint16(0)

// solution says which events are independent if exactly the budgets of a set are not spent.
type solution struct {
	conflicts []uint64 // by event: the messages that must not come
	never     []bool   // by event: it is not independent, whatever comes
}

// independent is an independent action.
type independent struct {
	action    uint16 // as in step
	conflicts uint32 // the number of a set of messages, none of which may come
}

// findIndependent finds the independent actions of each part, unless it is halted.
func (f *reachability) findIndependent(h *canceler) {
	l := &lookahead{
		m: f.m, canceler: h, words: (len(f.m.messages) + 63) / 64, codes: map[harness.Action]uint16{},
	}
	for _, work := range [...]func(){
		func() { l.list(f) }, l.findSymmetries, l.findAlwaysSent, l.dropNoops, l.findMasks, l.solveAll,
	} {
		if work(); h.halted {
			return
		}
	}
	f.m.persistent = newPersistentSets(f.m, l.graph)
}

// list collects the events of each part.
func (l *lookahead) list(f *reachability) {
	most := make([]reach, l.m.parts.n+1)
	for i := range f.all {
		r := &f.all[i]
		at := &most[r.part]
		if at.part == 0 {
			at.part = r.part
			l.parts = append(l.parts, r.part)
		}
		for k, w := range r.live {
			at.live[k] |= w
		}
		for c, n := range r.left {
			at.left[c] = max(at.left[c], n)
		}
	}
	l.first, l.spent = make([]uint32, len(most)+1), make([]budgetSet, len(most)+1)
	for id := range most {
		l.first[id] = uint32(len(l.events))
		if most[id].left[crash] == 0 {
			l.spent[id] = 1 << crash
		}
		if most[id].part != 0 && !l.canceler.stop() {
			l.listPart(&most[id])
		}
	}
	l.first[len(most)] = uint32(len(l.events))
}

func (l *lookahead) listPart(r *reach) {
	p, from := l.m.part(r.part), len(l.events)
	add := func(e edge, code uint16, c budget) {
		q := l.m.part(e.next)
		invisible := c == free && q.evidence == p.evidence
		l.events = append(l.events, event{e, code, c, invisible})
	}
	for k, w := range r.live {
		for ; w != 0; w &= w - 1 {
			id := 64*k + bits.TrailingZeros64(w)
			add(l.m.delivery(p, id), uint16(id), free)
		}
	}
	for _, o := range l.m.localActions(p) {
		if o.budget != free && r.left[o.budget] == 0 {
			l.spent[r.part] |= 1 << o.budget
			continue
		}
		code, ok := l.codes[o.action]
		if !ok {
			code = isLocal | uint16(len(l.codes))
			l.codes[o.action] = code
		}
		add(o.edge, code, o.budget)
	}
	if !p.crashFree { // after the last crash, which may be that of any node
		add(l.m.makeCrashFree(p), becomeCrashFree, crash)
	}
	slices.SortFunc(l.events[from:], func(a, b event) int { return cmp.Compare(a.code, b.code) })
}

// at returns the set of messages that a list has for part or event i.
func (l *lookahead) at(list []uint64, i uint32) []uint64 {
	return list[int(i)*l.words : (int(i)+1)*l.words]
}

// out returns word k of the set of messages that an edge sends.
func (l *lookahead) out(e edge, k int) uint64 {
	if e.out == 0 {
		return 0
	}
	return l.m.outs.at(e.out)[k]
}

// findAlwaysSent finds the messages that have been sent on every way to a part, from the initial parts
// on.
func (l *lookahead) findAlwaysSent() {
	l.alwaysSent = make([]uint64, len(l.first)*l.words)
	for i := range l.alwaysSent {
		l.alwaysSent[i] = ^uint64(0)
	}
	reached := make([]bool, len(l.first))
	for i := range l.m.n {
		for _, id := range [...]uint32{l.m.init.parts[i], l.m.spared[i]} {
			clear(l.at(l.alwaysSent, id))
			reached[id] = true
		}
	}
	for changed := true; changed; {
		changed = false
		for _, id := range l.parts {
			if l.canceler.stop() {
				return
			}
			here := l.at(l.alwaysSent, id)
			for _, e := range l.of(id) {
				next := l.at(l.alwaysSent, e.next)
				reached[e.next] = true
				for k := range next {
					if w := next[k] & (here[k] | l.out(e.edge, k)); w != next[k] {
						next[k], changed = w, true
					}
				}
			}
		}
	}
	for _, id := range l.parts {
		if !reached[id] {
			panic(fmt.Sprintf("explore: local state %d of node %d is unreachable", id,
				l.m.part(id).data.Node()))
		}
	}
}

// dropNoops removes the events that change nothing and send only what was sent before.
func (l *lookahead) dropNoops() {
	kept := l.events[:0]
	from := l.first[0]
	for id := range len(l.first) - 1 {
		to := l.first[id+1]
		must := l.at(l.alwaysSent, uint32(id))
		l.first[id] = uint32(len(kept))
		for _, e := range l.events[from:to] {
			idle := e.next == uint32(id)
			for k := range must {
				idle = idle && l.out(e.edge, k)&^must[k] == 0
			}
			if !idle {
				kept = append(kept, e)
			}
		}
		from = to
	}
	l.first[len(l.first)-1] = uint32(len(kept))
	l.events = kept
}

func (l *lookahead) findMasks() {
	l.masks = make([]budgetSet, len(l.first))
	for changed := true; changed; {
		changed = false
		for _, id := range slices.Backward(l.parts) {
			if l.canceler.stop() {
				return
			}
			mask := l.masks[id]
			for _, e := range l.of(id) {
				if mask |= l.masks[e.next]; e.budget != free {
					mask |= 1 << e.budget
				}
			}
			changed = changed || mask != l.masks[id]
			l.masks[id] = mask
		}
	}
}

func (l *lookahead) solveAll() {
	for mask := range budgetSet(1 << numBudgets) { // a set comes after all its subsets
		if l.solve(mask); l.canceler.halted {
			return
		}
	}
}

// solve finds the solution for a set of budgets. It looks at the parts at which at least these
// budgets can still matter.
func (l *lookahead) solve(mask budgetSet) {
	var parts []uint32
	for _, id := range l.parts {
		if l.masks[id]&mask == mask {
			parts = append(parts, id)
		}
	}
	if len(parts) == 0 {
		return
	}
	s := &solution{
		conflicts: make([]uint64, len(l.events)*l.words),
		never:     make([]bool, len(l.events)),
	}
	l.solved[mask] = s
	l.findConflicts(s, mask, parts)
	for _, id := range parts {
		if l.canceler.stop() {
			return
		}
		p := l.m.part(id)
		if p.independent == nil {
			p.mask, p.independent = l.masks[id], make([][]independent, l.masks[id]+1)
		}
		p.independent[mask] = l.independentOf(s, p)
	}
}

func (mask budgetSet) allows(c budget) bool { return c == free || mask>>c&1 == 1 }

// need says that an event is independent only if event on is, in the solution for the part of on.
type need struct {
	event, on uint32
	mask      budgetSet // of the solution for on. It is small, because there are very many needs
}

func (l *lookahead) findConflicts(s *solution, mask budgetSet, parts []uint32) {
	l.needs = l.needs[:0]
	for _, id := range parts {
		if l.canceler.stop() {
			return
		}
		first := l.first[id]
		l.pairUp(id)
		for i := range l.of(id) {
			a := first + uint32(i)
			s.never[a] = !l.events[a].invisible
			for k := range l.of(id) {
				b := &l.events[first+uint32(k)]
				if s.never[a] {
					break
				}
				if k == i || !mask.allows(b.budget) {
					continue
				}
				on, ok := l.commute(id, i, k)
				switch {
				case !ok && b.code < isLocal:
					l.at(s.conflicts, a)[b.code/64] |= 1 << (b.code % 64)
				case !ok:
					s.never[a] = true
				case on >= 0:
					l.needs = append(l.needs, need{a, uint32(on), mask & l.masks[b.next]})
				}
			}
		}
	}
	for changed := true; changed; {
		changed = false
		for _, n := range slices.Backward(l.needs) {
			if l.canceler.stop() {
				return
			}
			if s.never[n.event] {
				continue
			}
			other := l.solved[n.mask]
			if other.never[n.on] {
				s.never[n.event], changed = true, true
				continue
			}
			here, there := l.at(s.conflicts, n.event), l.at(other.conflicts, n.on)
			for k := range here {
				if w := here[k] | there[k]; w != here[k] {
					here[k], changed = w, true
				}
			}
		}
	}
}

// find returns the index of the event with a code, or -1 if it would change nothing.
func (l *lookahead) find(id uint32, code uint16) int {
	i, ok := slices.BinarySearchFunc(l.of(id), code, func(e event, code uint16) int {
		return cmp.Compare(e.code, code)
	})
	if !ok {
		return -1
	}
	return int(l.first[id]) + i
}

// pairUp finds, for each two events of a part, the index that the second one has after the first.
func (l *lookahead) pairUp(id uint32) {
	list := l.of(id)
	l.after = l.after[:0]
	for i := range list {
		next := l.first[list[i].next]
		end := l.first[list[i].next+1]
		for k := range list { // both are in the order of their codes
			for next < end && l.events[next].code < list[k].code {
				next++
			}
			at := int32(-1)
			if next < end && l.events[next].code == list[k].code {
				at = int32(next)
			}
			l.after = append(l.after, at)
		}
	}
}

// commute tells whether event i of a part is still the same after event k. If so, it returns the
// index that event i has then. It also returns true, with -1, if event k undoes event i. pairUp
// must have been called for the part.
func (l *lookahead) commute(id uint32, i, k int) (on int32, ok bool) {
	list := l.of(id)
	a, b := &list[i], &list[k]
	ab, ba := edge{next: a.next}, edge{next: b.next}
	if at := l.after[i*len(list)+k]; at >= 0 {
		ab = l.events[at].edge
	}
	on = l.after[k*len(list)+i]
	if on >= 0 {
		ba = l.events[on].edge
	}
	same, gone := ab.next == ba.next, ab.next == b.next
	for w, must := range l.at(l.alwaysSent, id) {
		first := l.out(a.edge, w) | l.out(ab, w)
		same = same && (first^(l.out(b.edge, w)|l.out(ba, w)))&^must == 0
		gone = gone && (first^l.out(b.edge, w))&^must == 0
	}
	if gone {
		return -1, true
	}
	return on, same
}

func (l *lookahead) independentOf(s *solution, p *part) []independent {
	set := func(words []uint64) uint32 {
		var all [sentWords]uint64
		copy(all[:], words)
		return l.m.out(all)
	}
	var x []independent
	list := l.m.localActions(p)
	for i := l.first[p.number]; i < l.first[p.number+1]; i++ {
		e := &l.events[i]
		if s.never[i] {
			continue
		}
		action := e.code
		if action >= isLocal {
			k := slices.IndexFunc(list, func(o localAction) bool { return l.codes[o.action] == e.code })
			action = isLocal | uint16(k)
		}
		x = append(x, independent{action, set(l.at(s.conflicts, i))})
	}
	slices.SortFunc(x, func(a, b independent) int { return cmp.Compare(a.action, b.action) })
	return x
}

// Ample puts an independent action first, and returns 1, so that the explorer takes only that one.
// If there is none, it does the same with the actions of a node that is up to date: see news.
func (m *model) Ample(s state, actions []step) int {
	if !m.partialOrder {
		return len(actions)
	}
	var mask budgetSet
	for c, n := range s.left {
		if n > 0 {
			mask |= 1 << c
		}
	}
	for i := range actions {
		a := &actions[i]
		if a.budget != free {
			continue
		}
		p := m.part(s.parts[a.node])
		x := p.independent[mask&p.mask]
		k, ok := slices.BinarySearchFunc(x, a.action, func(b independent, action uint16) int {
			return cmp.Compare(b.action, action)
		})
		if ok && (x[k].conflicts == 0 || !m.persistent.mayArrive(&s, mask, -1, m.outs.at(x[k].conflicts))) {
			actions[0], actions[i] = actions[i], actions[0]
			return 1
		}
	}
	return m.persistent.first(&s, mask, actions)
}
