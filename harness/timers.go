package harness

import "paxoscommit/core"

// timers is the unordered set of armed timers.
type timers []core.Timer

// find returns the index of the timer with the same role, kind and transaction, or -1.
func (l timers) find(t *core.Timer) int {
	role, seq := kindAndID(t.Role), t.Tx.Seq
	for i := range l {
		// Most timers differ in one of these three fields. One combined branch predicts better than
		// three.
		x := &l[i]
		if uint64(kindAndID(x.Role)^role)|uint64(x.Kind^t.Kind)|uint64(x.Tx.Seq^seq) == 0 &&
			x.Tx == t.Tx && x.Role.Replica == t.Role.Replica {
			return i
		}
	}
	return -1
}

func (l *timers) arm(t *core.Timer) {
	if i := l.find(t); i >= 0 {
		(*l)[i] = *t
		return
	}
	push((*[]core.Timer)(l), t)
}

func (l *timers) disarm(t *core.Timer) {
	if i := l.find(t); i >= 0 {
		l.remove(i)
	}
}

// remove deletes the i-th timer by moving the last one into its slot.
func (l *timers) remove(i int) {
	last := len(*l) - 1
	(*l)[i] = (*l)[last]
	*l = (*l)[:last]
}

// take removes the i-th timer and returns it.
func (l *timers) take(i int) core.Timer {
	t := (*l)[i]
	l.remove(i)
	return t
}
