package explore

import "math/bits"

// maxReach limits the work of findLive: how many parts it may find, and how many offers. A part
// counts again if something else is left of the budgets.
const maxReach = 1 << 19

// haltEvery is after how many parts the work before the first state asks again whether to stop.
const haltEvery = 16

// canceler asks now and then whether to stop. Once the answer is yes, it asks no more.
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

// reach is a part that a node can come to if it gets every message that any other node could send
// it.
type reach struct {
	part uint32
	left [numBudgets]uint8
	done int     // how many offers in the inbox were tried; -1 before its own actions are
	next []int32 // the parts that follow, by index
	live [sentWords]uint64
}

// reachability finds the messages that can still matter to a part. It looks at each node alone. To every
// part of it, it delivers every message that any node was found to send. That is more than can
// really happen, and never less. It keeps track of the budgets only. After a delivery, what is left
// of a budget is at most what the receiver had, and at most what can be left once the message has
// been sent. If a message has no effect on a part and on all that follow, it is dead there. States
// that differ only in dead messages behave alike.
type reachability struct {
	m     *model
	all   []reach
	index map[reachKey]int32
	inbox [maxParts][]offer // by receiver
	sent  int               // offers in all
	left  [maxMessages][numBudgets]uint8
	known [maxMessages]bool
}

// offer is a message, with the most that can be left of each budget once it has been sent.
type offer struct {
	id   int
	left [numBudgets]uint8
}

type reachKey struct {
	part uint32
	left [numBudgets]uint8
}

// findLive prepares the model. It merges parts that behave alike, finds independent actions, and
// sets the live messages of all parts that can be reached. It returns false if the world is too
// large for that, or if halt says that it must stop.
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

// reach finds the parts that nodes can come to. It returns nil if there are too many, or if halted.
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

// find returns the index of a part with what is left of the budgets. If they are new, it adds them.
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

// try makes happen all that can happen to a part and has not been tried. It tells whether there was
// anything.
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

// send offers messages to their receivers. It offers a message again if more can be left of a
// budget than was known.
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

// spread marks a message as live in a part if it is live in any part that follows.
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
