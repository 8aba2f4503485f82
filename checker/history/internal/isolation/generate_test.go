package isolation

import "slices"

// A source turns bytes into choices.
type source []byte

// next returns a number below n, and 0 when the bytes have run out.
func (s *source) next(n int) int {
	if len(*s) == 0 {
		return 0
	}
	b := int((*s)[0])
	*s = (*s)[1:]
	return b % n
}

// A running transaction has a snapshot of all keys, and the values that it has written so far.
type running struct {
	txn      int
	snapshot [][]int32
	wrote    [][]int32
}

// generate runs a few transactions on a faulty database. Some read their snapshot, some read the
// latest state, and some write before they commit. None detects conflicts.
func generate(lists bool, data []byte, clients, txns int) *History {
	s := source(data)
	h := &History{Lists: lists, Keys: 2}
	state := make([][]int32, h.Keys)
	clone := func() [][]int32 {
		c := slices.Clone(state)
		for k := range c {
			c[k] = slices.Clone(c[k])
		}
		return c
	}
	write := func(list []int32, values ...int32) []int32 {
		if !lists && len(values) > 0 {
			return values[len(values)-1:]
		}
		return append(slices.Clone(list), values...)
	}
	all := make([]*running, clients)
	dirty := s.next(4) == 0
	newest := s.next(2) == 0
	for now := 0; len(s) > 0; {
		r := all[s.next(clients)]
		if r == nil {
			if len(h.Txns) == txns {
				if s.next(4) == 0 {
					break
				}
				continue
			}
			r = &running{txn: len(h.Txns), snapshot: clone(), wrote: make([][]int32, h.Keys)}
			all[slices.Index(all, nil)] = r
			h.Txns = append(h.Txns, Txn{Call: now, End: Open})
			now++
			continue
		}
		txn := &h.Txns[r.txn]
		k := int32(s.next(h.Keys))
		switch s.next(6) {
		case 0, 1:
			saw := r.snapshot[k]
			if newest {
				saw = state[k]
			}
			if !dirty {
				saw = write(saw, r.wrote[k]...)
			}
			if len(saw) > 0 && s.next(24) == 0 {
				saw = slices.Delete(slices.Clone(saw), 0, 1)
			}
			txn.Ops = append(txn.Ops, Op{Key: k, Read: true, Saw: slices.Clone(saw)})
		case 2, 3:
			v := int32(h.Values)
			h.Values++
			txn.Ops = append(txn.Ops, Op{Key: k, Value: v})
			r.wrote[k] = append(r.wrote[k], v)
			if dirty {
				state[k] = write(state[k], v)
			}
		default:
			txn.End, txn.Return = Committed, now
			if end := s.next(16); end == 0 {
				txn.End = Aborted
			} else if end == 1 {
				txn.End = Open
			}
			now++
			if !dirty && (txn.End == Committed || s.next(2) == 0) {
				for k, values := range r.wrote {
					state[k] = write(state[k], values...)
				}
			}
			all[slices.Index(all, r)] = nil
		}
	}
	for t := range h.Txns { // The client of an indeterminate transaction never saw its reads.
		if txn := &h.Txns[t]; txn.End != Committed {
			txn.Ops = slices.DeleteFunc(txn.Ops, func(op Op) bool { return op.Read })
		}
	}
	return h
}
