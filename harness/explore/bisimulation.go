package explore

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
)

// mergeBisimilar merges bisimilar parts: those that have the same transitions, send the same
// messages, and look the same to the monitors from now on. For example, once a resource manager has
// forgotten an aborted transaction, it no longer matters whether it had voted.
//
// That is sound if the search reads nothing of a part but its transitions and its label. The
// transitions are those that the simulator has computed, and appendLabel has the rest. A property
// that reads the machines turns this reduction off (see Config.needsEveryPart).
func (l *lookahead) mergeBisimilar() {
	if l.m.cfg.noBisimulation {
		return
	}
	class := l.classes()
	if l.canceler.halted {
		return
	}
	first := make([]uint32, len(class)) // representative of each class
	for _, id := range slices.Backward(l.parts) {
		first[class[id]] = id
	}
	merged := func(id uint32) uint32 {
		if class[id] == 0 {
			return id // unreachable
		}
		return first[class[id]]
	}
	for _, id := range l.parts {
		l.m.part(id).redirect(merged)
	}
	for i := range l.m.n {
		l.m.init.parts[i], l.m.spared[i] = merged(l.m.init.parts[i]), merged(l.m.spared[i])
	}
	l.parts = slices.DeleteFunc(l.parts, func(id uint32) bool { return merged(id) != id })
	l.list()
}

// classes returns the bisimulation class of each part, by partition refinement (Moore's algorithm).
// It starts with the parts grouped by label, and splits classes until all members of a class have
// transitions to the same classes.
func (l *lookahead) classes() []uint32 {
	class, next := make([]uint32, len(l.first)), make([]uint32, len(l.first))
	describe := l.appendLabel
	for before := -1; ; {
		numbers := map[string]uint32{}
		var key []byte
		for _, id := range l.parts {
			if l.canceler.stop() {
				return nil
			}
			key = describe(key[:0], id, class)
			number, ok := numbers[string(key)]
			if !ok {
				number = uint32(len(numbers) + 1)
				numbers[string(key)] = number
			}
			next[id] = number
		}
		class, next = next, class
		if len(numbers) == before {
			return class
		}
		before, describe = len(numbers), l.appendEdges
	}
}

// appendLabel appends the initial partition label of a part: what other parts and the monitors
// observe of it, and its spent budgets. Spent budgets matter because a transition that needs a
// spent budget was never computed. The label also separates parts before and after the last crash.
// Soundness does not require that, but merging them would make fewer actions independent.
func (l *lookahead) appendLabel(key []byte, id uint32, _ []uint32) []byte {
	p := l.m.part(id)
	look := byte(p.data.Node()) << 2
	if p.crashFree {
		look |= 1
	}
	if p.data.Dead() {
		look |= 2
	}
	if p.data.HaveAllBegun() { // it enables replacements at other nodes
		look |= 128
	}
	key = binary.LittleEndian.AppendUint16(append(key, look), uint16(l.spent[id]))
	return binary.LittleEndian.AppendUint32(key, p.facts)
}

// appendEdges appends the class of a part, and each edge that leads to another class or sends a
// message.
func (l *lookahead) appendEdges(key []byte, id uint32, class []uint32) []byte {
	key = binary.LittleEndian.AppendUint32(key, class[id])
	for _, e := range l.of(id) {
		if class[e.next] != class[id] || e.out != 0 {
			key = binary.LittleEndian.AppendUint16(key, e.code)
			key = binary.LittleEndian.AppendUint32(key, class[e.next])
			key = binary.LittleEndian.AppendUint32(key, e.out)
		}
	}
	return key
}

// redirect replaces the target of each edge of p by to(target).
func (p *part) redirect(to func(uint32) uint32) {
	move := func(slot *atomic.Uint64) {
		if e := unpackEdge(slot.Load()); e.isKnown() {
			slot.Store(edge{to(e.next), e.out}.pack())
		}
	}
	if inbox := p.inbox.Load(); inbox != nil {
		for i := range *inbox {
			move(&(*inbox)[i])
		}
	}
	move(&p.toCrashFree)
	list := *p.localActions.Load()
	for i := range list {
		list[i].next = to(list[i].next)
	}
}
