package explore

// Advances implements mc.Advancer. No transition refills a budget, and one that spends none never
// returns a node to a component that it has left. Within a component the live messages are
// constant, so the set of sent messages only grows. An action therefore lies on no cycle if it
// leaves a component, or if it is a reply, which Actions lists only if it sends something new.
func (m *model) Advances(s state, a step) bool {
	return a.isReply(&s) || m.onlyRetries(&s, &a) ||
		m.part(a.next).component != m.part(s.parts[a.node]).component
}

// findComponents labels the strongly connected components of the local transitions that spend no
// budget, with Tarjan's algorithm.
func (l *lookahead) findComponents() {
	position := make([]int, len(l.first)) // on the stack, from 1; 0 if unvisited
	var stack []uint32
	var visit func(id uint32) (low int)
	visit = func(id uint32) (low int) {
		if position[id] > 0 {
			return position[id]
		}
		stack = append(stack, id)
		position[id], low = len(stack), len(stack)
		for _, e := range l.of(id) {
			if e.budget == free && l.m.part(e.next).component == 0 {
				low = min(low, visit(e.next))
			}
		}
		if low == position[id] {
			for _, member := range stack[low-1:] {
				l.m.part(member).component = id
			}
			stack = stack[:low-1]
		}
		return low
	}
	for _, id := range l.parts {
		visit(id)
	}
}
