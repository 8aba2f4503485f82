package explore

import (
	"cmp"
	"fmt"
	"slices"

	"paxoscommit/harness"
)

// lookahead holds the local transitions during the passes of the preparation (see analyze).
//
// Its last passes compute the independence relation for partial-order reduction. An action is
// independent at a part if its position in the interleaving does not matter. An example is a
// resource manager's PREPARE to its own database. Three conditions must hold:
//
//   - It spends no budget.
//   - It is invisible: it adds no evidence (checker.Monitor.AppendEvidence).
//   - Every event that can still happen to the part either cancels the action or commutes with it,
//     so that both orders give the same part and the same messages.
//
// Actions of different nodes always commute, because a sent message stays deliverable. An
// independent action is therefore a singleton persistent set (Godefroid, "Partial-Order Methods for
// the Verification of Concurrent Systems", 1996), and the explorer takes only that action. This
// hides no violation. Every run from the state has an equivalent run that starts with the action
// and shows the same evidence in the same order. The action may add other facts, such as a
// decision, but any violation that those facts cause is still detected if they are added early.
//
// Which events can still happen depends on which messages can still arrive. Before the search, the
// explorer computes for each action the set of conflicting messages:
//
//  1. It collects all parts that each node could reach (see reachability).
//  2. For each part and action it lists the messages that do not commute with the action. For
//     example, an abort that overtakes PREPARE leads to a different state than one that follows it.
//  3. An action must stay independent after any other event, so the explorer propagates the
//     conflicts of successor parts backward to a fixed point.
//
// It repeats this for each set of unspent budgets. During the search, an action is independent if
// none of its conflicting messages has been sent or can still be sent (persistentSets.mayArrive).
type lookahead struct {
	graph
	m          *model
	reached    []*reachable // by part
	canceler   *canceler
	words      int // length of a message set, in words
	codes      map[harness.Action]uint16
	parts      []uint32    // the reachable parts
	alwaysSent []uint64    // by part: messages sent on every path to it
	spent      []budgetSet // by part: exhausted budgets that its actions or crashes need
	masks      []budgetSet // by part: budgets that can still matter
	solved     [1 << numBudgets]*solution
	after      []int32 // see pairUp
	needs      []need  // see findConflicts
}

// graph holds the local transitions of every part.
type graph struct {
	events []event  // those of part p from first[p] to first[p+1], by code
	first  []uint32 // by part
}

func (g *graph) of(id uint32) []event { return g.events[g.first[id]:g.first[id+1]] }

// budgetSet is a set of budgets.
type budgetSet uint16

// event is a local transition: it changes a part or sends messages.
type event struct {
	edge
	code      uint16 // a message number, isLocal plus an action code, or becomeCrashFree
	budget    budget
	invisible bool // it spends no budget and adds no evidence
}

// becomeCrashFree is the event after which no node can crash anymore.
const becomeCrashFree = ^uint16(0)

// solution holds the independence of every event for one set of unspent budgets.
type solution struct {
	conflicts []uint64 // by event: the messages that must not arrive
	never     []bool   // by event: it is never independent
}

// independent is an action that is independent unless a conflicting message can arrive.
type independent struct {
	action    uint16 // as in step
	conflicts uint32 // number of the set of conflicting messages
}

func newLookahead(f *reachability, h *canceler) *lookahead {
	return &lookahead{
		m: f.m, reached: f.parts, canceler: h, words: f.m.words(), codes: map[harness.Action]uint16{},
		parts: f.order,
	}
}

func (l *lookahead) enablePartialOrder() {
	l.m.persistent, l.m.partialOrder = newPersistentSets(l.m, l.graph), true
}

// list collects the events of each part.
func (l *lookahead) list() {
	n := l.m.parts.n + 1
	l.events, l.first, l.spent = nil, make([]uint32, n+1), make([]budgetSet, n)
	isListed := make([]bool, n)
	for _, id := range l.parts {
		isListed[id] = true
	}
	for id := range n {
		if isListed[id] && !l.canceler.stop() {
			l.listPart(l.m.part(id), &l.reached[id].bounds)
		}
		l.first[id+1] = uint32(len(l.events))
	}
}

func (l *lookahead) listPart(p *part, r *bounds) {
	from := len(l.events)
	add := func(e edge, code uint16, c budget) {
		q := l.m.part(e.next)
		invisible := c == free && q.evidence == p.evidence
		l.events = append(l.events, event{e, code, c, invisible})
	}
	for id := range l.m.inbox[p.data.Node()].all {
		if e := l.m.delivery(p, id); !p.isNoop(e) {
			add(e, uint16(id), free)
		}
	}
	if r.left[crash] == 0 {
		l.spent[p.number] = 1 << crash
	}
	for _, o := range l.m.localActions(p) {
		if o.budget != free && r.left[o.budget] == 0 {
			l.spent[p.number] |= 1 << o.budget
			continue
		}
		code, ok := l.codes[o.action]
		if !ok {
			code = isLocal | uint16(len(l.codes))
			l.codes[o.action] = code
		}
		add(o.edge, code, o.budget)
	}
	if l.m.dependsOnOtherCrashes(p) {
		add(l.m.makeCrashFree(p), becomeCrashFree, crash)
	}
	slices.SortFunc(l.events[from:], func(a, b event) int { return cmp.Compare(a.code, b.code) })
}

// at returns the message set of part or event i in list.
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

// findAlwaysSent computes the messages that are sent on every path from an initial part to each
// part.
func (l *lookahead) findAlwaysSent() {
	l.alwaysSent = make([]uint64, len(l.first)*l.words)
	for i := range l.alwaysSent {
		l.alwaysSent[i] = ^uint64(0)
	}
	reached := make([]bool, len(l.first))
	for _, id := range l.m.initialParts() {
		clear(l.at(l.alwaysSent, id))
		reached[id] = true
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

// dropNoops removes the events that change nothing and send only messages that were already sent.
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
				mask |= l.masks[e.next]
				if e.budget != free {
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
		l.solve(mask)
		if l.canceler.halted {
			return
		}
	}
}

// solve computes the solution for a set of budgets, over the parts at which all those budgets can
// still matter.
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

// need is a propagation constraint: the event numbered event is independent only if the event
// numbered on is independent at its own part.
type need struct {
	event, on uint32
	mask      budgetSet // selects the solution for on; small, because there are many needs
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

// find returns the index of the event with the given code, or -1 if it would be a no-op.
func (l *lookahead) find(id uint32, code uint16) int {
	i, ok := slices.BinarySearchFunc(l.of(id), code, func(e event, code uint16) int {
		return cmp.Compare(e.code, code)
	})
	if !ok {
		return -1
	}
	return int(l.first[id]) + i
}

// pairUp computes, for each pair of events of a part, the index of the second event after the first
// has happened.
func (l *lookahead) pairUp(id uint32) {
	list := l.of(id)
	l.after = l.after[:0]
	for i := range list {
		next := l.first[list[i].next]
		end := l.first[list[i].next+1]
		for k := range list { // both are sorted by code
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

// commute reports whether events i and k of a part commute, and returns the index of event i after
// k. If k cancels i, it returns -1 and true. pairUp must have been called for the part.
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
		var all messageSet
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

// Ample implements mc.Reducer. It selects a single reply or independent action if there is one, and
// otherwise the actions of one node: see persistentSets.
func (m *model) Ample(s state, actions []step) int {
	if m.eagerReplies {
		if i := m.firstReply(&s, actions); i >= 0 {
			actions[0], actions[i] = actions[i], actions[0]
			return 1
		}
	}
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
		if ok && (x[k].conflicts == 0 ||
			!m.persistent.mayArrive(&s, mask, -1, m.outs.at(x[k].conflicts))) {
			actions[0], actions[i] = actions[i], actions[0]
			return 1
		}
	}
	return m.persistent.first(&s, mask, actions)
}
