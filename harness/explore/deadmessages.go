package explore

import "math/bits"

// maxReach limits the reachable parts and the offers that findLive may find. A part counts once per
// vector of remaining budgets.
const maxReach = 1 << 19

// haltEvery is the number of parts that the preparation phase processes between checks for
// cancellation.
const haltEvery = 16

// canceler polls for cancellation periodically, and latches a positive answer.
type canceler struct {
	halt   func() bool
	count  int
	halted bool
}

func (h *canceler) stop() bool {
	if h.count++; h.count%haltEvery == 0 && !h.halted {
		h.halted = h.halt()
	}
	return h.halted
}

// reach is a part that a node can reach if it receives every message that any other node could send
// it.
type reach struct {
	part uint32
	left [numBudgets]uint8
	done int     // offers tried so far; -1 until its local actions are tried
	next []int32 // successors, by index
	live [sentWords]uint64
}

// reachability is the static analysis behind the dead-message reduction. It over-approximates each
// node in isolation, by delivering to each of its parts every message that any node was found to
// send. The only global state that it tracks is the budgets. After a delivery, each budget is the
// smaller of the receiver's remaining budget and the most that can remain once the message has been
// sent.
//
// A message is dead at a part if it affects neither that part nor any successor. States that differ
// only in dead messages are equivalent.
type reachability struct {
	m     *model
	all   []reach
	index map[reachKey]int32
	inbox [maxParts][]offer // by receiver
	sent  int               // total number of offers
	left  [maxMessages][numBudgets]uint8
	known [maxMessages]bool
}

// offer is a message with an upper bound on each budget after it is sent.
type offer struct {
	id   int
	left [numBudgets]uint8
}

type reachKey struct {
	part uint32
	left [numBudgets]uint8
}

// findLive runs the preparation: it merges bisimilar parts, computes independent actions, and sets
// the live messages of every reachable part. It returns false if the model is too large for that,
// or if halt returns true.
func (m *model) findLive(halt func() bool) bool {
	h := &canceler{halt: halt}
	f := m.reach(h)
	if f != nil && !m.cfg.NonBlocking && !m.cfg.noBisimulation {
		f.mergeBisimilar(h)
		f = m.reach(h)
	}
	if f == nil {
		return false
	}
	if !m.cfg.NonBlocking {
		f.findIndependent(h)
		m.partialOrder = true
	}
	f.spread(h)
	if h.halted {
		return false
	}
	for i := range f.all {
		m.part(f.all[i].part).live = [sentWords]uint64{}
	}
	for i := range f.all {
		p := m.part(f.all[i].part)
		for k, w := range f.all[i].live {
			p.live[k] |= w
		}
	}
	return true
}

// reach computes the reachable parts of all nodes. It returns nil if there are too many, or if it
// is canceled.
func (m *model) reach(h *canceler) *reachability {
	f := &reachability{m: m, index: map[reachKey]int32{}}
	for i, id := range m.init.parts[:m.n] {
		f.find(id, m.init.left)
		f.find(m.spared[i], m.init.left)
	}
	for tried := true; tried; {
		tried = false
		for i := 0; i < len(f.all); i++ {
			tried = f.try(int32(i)) || tried
			if max(len(f.all), f.sent) > maxReach || m.Err() != nil || h.stop() {
				return nil
			}
		}
	}
	return f
}

// find returns the index of a part with the given remaining budgets, adding it if it is new.
func (f *reachability) find(part uint32, left [numBudgets]uint8) int32 {
	key := reachKey{part, left}
	i, ok := f.index[key]
	if !ok {
		i = int32(len(f.all))
		f.index[key] = i
		f.all = append(f.all, reach{part: part, left: left, done: -1})
	}
	return i
}

// try applies every untried event to a part, and reports whether there was one.
func (f *reachability) try(i int32) bool {
	m, r := f.m, f.all[i]
	p := m.part(r.part)
	var next []int32
	add := func(e edge, left [numBudgets]uint8) {
		f.send(e.out, left)
		if j := f.find(e.next, left); j != i {
			next = append(next, j)
		}
	}
	tried := r.done < 0
	if tried {
		r.done = 0
		for _, o := range m.localActions(p) {
			left := r.left
			if o.budget == free {
				add(o.edge, left)
			} else if left[o.budget] > 0 {
				left[o.budget]--
				add(o.edge, left)
			}
		}
		if !p.crashFree && !m.cfg.Unreduced {
			left := r.left
			left[crash] = 0
			add(m.makeCrashFree(p), left)
		}
	}
	for inbox := f.inbox[p.data.Node()]; r.done < len(inbox); r.done++ {
		o := &inbox[r.done]
		if e := m.delivery(p, o.id); !p.isNoop(e) {
			r.live[o.id/64] |= 1 << (o.id % 64)
			add(e, least(r.left, o.left))
		}
		tried = true
	}
	at := &f.all[i]
	at.done, at.live, at.next = r.done, r.live, append(at.next, next...)
	return tried
}

// send offers messages to their receivers. It offers a message again if the bound on a budget has
// increased.
func (f *reachability) send(out uint32, left [numBudgets]uint8) {
	if out == 0 {
		return
	}
	for k, w := range f.m.outs.at(out) {
		for ; w != 0; w &= w - 1 {
			id := 64*k + bits.TrailingZeros64(w)
			most := f.left[id]
			for c := range most {
				most[c] = max(most[c], left[c])
			}
			if f.known[id] && most == f.left[id] {
				continue
			}
			f.known[id], f.left[id] = true, most
			node := f.m.receiver[id].node
			f.inbox[node] = append(f.inbox[node], offer{id, most})
			f.sent++
		}
	}
}

func least(a, b [numBudgets]uint8) [numBudgets]uint8 {
	for c := range a {
		a[c] = min(a[c], b[c])
	}
	return a
}

// spread propagates liveness of messages backward: a message is live at a part if it is live at any
// successor.
func (f *reachability) spread(h *canceler) {
	for changed := true; changed; {
		changed = false
		for i := len(f.all) - 1; i >= 0; i-- {
			if h.stop() {
				return
			}
			r := &f.all[i]
			before := r.live
			for _, j := range r.next {
				for k, w := range f.all[j].live {
					r.live[k] |= w
				}
			}
			changed = changed || r.live != before
		}
	}
}
