package explore

import (
	"encoding/binary"
	"iter"
	"slices"

	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/harness/internal/synchronous"
)

// Flags of step.action, in addition to isLocal.
const (
	isLast = 1 << 14 // the node dies during the action, and loses some of its messages
	isCut  = 1 << 13 // a partition begins; the other bits are the failure's index
)

// Init returns the initial state.
func (k *censusModel) Init() []censusState { return []censusState{{state: k.init}} }

// AppendKey appends the key of s.
func (k *censusModel) AppendKey(dst []byte, s censusState) []byte {
	for _, id := range s.parts[:k.n] {
		dst = binary.LittleEndian.AppendUint32(dst, id)
	}
	for _, w := range s.sent {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	return append(append(dst, s.left[:]...), s.failed)
}

// Actions lists the actions enabled in s, except those that have no effect beyond spending a
// budget.
func (k *censusModel) Actions(s censusState, buf []step) []step {
	sync := k.timing == harness.Synchronous
	still := sync && k.isQuiescent(&s)
	for i := range k.n {
		p := k.part(s.parts[i])
		list := k.localActions(p)
		for j := range list {
			o := &list[j]
			if o.budget != free && s.left[o.budget] == 0 ||
				o.budget == death && (s.failed != 0 || k.death(i) == 0) ||
				o.next == p.number && k.isThere(&s, o.out) ||
				sync && !k.mayFire(&s, p, &o.action, still) {
				continue
			}
			a := step{o.next, o.out, uint16(j) | isLocal, uint8(i), o.budget}
			buf = k.interrupted(&s, a, append(buf, a))
		}
	}
	rest := s
	if !sync {
		k.dropIgnored(&rest)
	}
	for id := range rest.sent.all {
		r := &k.receiver[id]
		e := k.arrival(&s, id)
		if sync || e.next != s.parts[r.node] || !k.isThere(&s, e.out) {
			a := step{e.next, e.out, uint16(id), r.node, free}
			buf = k.interrupted(&s, a, append(buf, a))
		}
	}
	for i := range k.failures {
		if s.failed == 0 && !k.failures[i].far.Empty() {
			buf = append(buf, step{action: isCut | uint16(i)})
		}
	}
	return buf
}

// interrupted appends the variants of an action in which its node dies partway. Only the
// synchronous timing needs them, because in the asynchronous timing any message may fail to arrive.
func (k *censusModel) interrupted(s *censusState, a step, buf []step) []step {
	if k.timing != harness.Synchronous || s.failed != 0 || a.budget == death ||
		k.death(int(a.node)) == 0 {
		return buf
	}
	for _, d := range k.interruptions(k.part(s.parts[a.node]), a.action) {
		buf = append(buf, step{d.next, d.out, a.action | isLast, a.node, a.budget})
	}
	return buf
}

// interruption is one way in which a node can die during an action.
type interruption struct {
	edge        // to the dead part, with the messages that were sent
	syncs int   // writes synced before the crash
	lost  []int // messages that are lost
}

// interruptions returns the ways in which a node can die during an action.
func (m *model) interruptions(p *part, action uint16) []interruption {
	var a harness.Action
	var offered *core.Message
	if action&isLocal != 0 {
		a = m.localActions(p)[action&^isLocal].action
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	code := uint64(p.number)<<16 | uint64(action)
	if list, ok := m.interrupts[code]; ok {
		return list
	}
	if action&isLocal == 0 {
		offered = &m.messages[action]
		a = harness.Action{Type: harness.Deliver, Msg: *offered}
		a.Msg.Members = 0
	}
	w, n := &m.world, p.data.Node()
	w.Put(p.data)
	if offered != nil {
		w.Offer(offered)
	}
	var list []interruption
	for happens := w.Apply(a) == nil; happens; {
		last := w.LastWords(n, nil)
		m.alive.CopyFrom(w)
		if w.Do(harness.Die, int(n)-1) {
			syncs := 0
			if len(list) > 0 {
				syncs = list[len(list)-1].syncs + 1
			}
			list = append(list, m.lastSubsets(interruption{m.finish(p, p.crashFree), syncs, nil}, last)...)
		}
		w.CopyFrom(&m.alive)
		happens = p.crashFree && w.Do(harness.Sync, int(n)-1) // otherwise a sync is an action of its own
	}
	m.interrupts[code] = list
	return list
}

// lastSubsets returns d, and one variant of d for each nonempty subset of last, in which the
// messages of that subset are lost.
func (m *model) lastSubsets(d interruption, last []core.Message) []interruption {
	list := []interruption{d}
	for i := range last {
		id := m.message(&last[i])
		if id < 0 {
			break
		}
		for _, d := range list {
			said := *m.outs.at(d.out)
			said[id/64] &^= 1 << (id % 64)
			d.out, d.lost = m.out(said), append(slices.Clip(d.lost), id)
			list = append(list, d)
		}
	}
	return list
}

// Next returns the state after a.
func (k *censusModel) Next(s censusState, a step) censusState {
	if a.action&isLocal == 0 && a.action&isCut != 0 {
		s.failed = uint8(a.action&^isCut) + 1
		k.strand(&s)
	} else {
		if id := a.action &^ isLast; id < isCut && k.timing == harness.Synchronous {
			s.sent[id/64] &^= 1 << (id % 64)
		}
		s.parts[a.node] = a.next
		if a.budget != free {
			s.left[a.budget]--
		}
		if a.action&isLast != 0 {
			s.left[death]--
		}
		if a.budget == death || a.action&isLast != 0 {
			s.failed = k.death(int(a.node))
			k.strand(&s)
		}
		k.send(&s, a.out)
	}
	if k.pruned {
		k.prune(&s.state)
	}
	return s
}

// death returns the 1-based index of the failure in which node i dies, or 0.
func (k *censusModel) death(i int) uint8 {
	for j := range k.failures {
		if k.failures[j].dies == core.NodeID(i) && i > 0 {
			return uint8(j + 1)
		}
	}
	return 0
}

// sameSide reports whether two nodes are on the same side of the partition. The clients, node 0,
// reach every node.
func (k *censusModel) sameSide(s *censusState, a, b core.NodeID) bool {
	if s.failed == 0 || a == 0 || b == 0 {
		return true
	}
	far := &k.failures[s.failed-1].far
	return far.Has(a) == far.Has(b)
}

// send puts messages in flight, except those that can never arrive.
func (k *censusModel) send(s *censusState, out uint32) {
	k.model.send(&s.state, out)
	if s.failed != 0 {
		k.strand(s)
	}
}

// strand removes the messages that can never arrive, because the receiver is dead or on the other
// side of the partition.
func (k *censusModel) strand(s *censusState) {
	for id := range s.sent.all {
		r := &k.receiver[id]
		if k.part(s.parts[r.node]).data.Dead() ||
			!k.sameSide(s, core.NodeID(r.node), core.NodeID(r.sender)) {
			s.sent[id/64] &^= 1 << (id % 64)
		}
	}
}

// dropIgnored removes the messages whose delivery is known to be a no-op.
func (k *censusModel) dropIgnored(s *censusState) {
	for i := range k.n {
		p := k.part(s.parts[i])
		for w := range s.sent {
			s.sent[w] &^= p.ignored[w].Load()
		}
	}
}

// isThere reports whether every message of the set out is already in flight or can never arrive.
func (k *censusModel) isThere(s *censusState, out uint32) bool {
	if out == 0 {
		return true
	}
	t := *s
	k.send(&t, out)
	if k.pruned {
		k.prune(&t.state)
	}
	return t.sent == s.sent
}

// arrival returns the receiver's transition for the delivery of a message.
func (k *censusModel) arrival(s *censusState, id int) edge {
	return k.delivery(k.part(s.parts[k.receiver[id].node]), id)
}

// moving returns a node and one of its internal deliveries or syncs, or nil if there is none.
func (k *censusModel) moving(s *censusState) (int, *localAction) {
	for i := range k.n {
		list := k.localActions(k.part(s.parts[i]))
		for j := range list {
			if t := list[j].action.Type; t == harness.Deliver || t == harness.Sync {
				return i, &list[j]
			}
		}
	}
	return 0, nil
}

// isQuiescent reports whether only a timer can make progress.
func (k *censusModel) isQuiescent(s *censusState) bool {
	_, o := k.moving(s)
	return o == nil && s.sent == messageSet{}
}

// mayFire applies the synchronous timing rule of harness.World: a timer may fire if an awaited role
// may be suspected, and a retransmission timer also if the system is quiescent. It returns true for
// all other actions.
func (k *censusModel) mayFire(s *censusState, p *part, a *harness.Action, still bool) bool {
	if a.Type != harness.Fire || still && a.Timer.Kind == core.TimerRetry {
		return true
	}
	return p.data.Await(&a.Timer).Any(func(from core.Role) bool {
		return synchronous.MaySuspect(timingView{k, s}, k.cfg.Layout.NodeOf(from), p.data.Node(), false)
	})
}

// timingView is the synchronous.View of a census state.
type timingView struct {
	*censusModel
	state *censusState
}

// Runs implements synchronous.View.
func (v timingView) Runs(n core.NodeID) bool { return !v.part(v.state.parts[n]).data.Dead() }

// Connected implements synchronous.View.
func (v timingView) Connected(a, b core.NodeID) bool { return v.sameSide(v.state, a, b) }

// Arriving implements synchronous.View.
func (v timingView) Arriving() iter.Seq2[core.NodeID, core.NodeID] {
	return func(yield func(from, to core.NodeID) bool) {
		for id := range v.state.sent.all {
			r := &v.receiver[id]
			if !yield(core.NodeID(r.sender), core.NodeID(r.node)) {
				return
			}
		}
	}
}
