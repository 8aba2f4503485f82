package models

import (
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/search"
)

// history returns the transactions for package isolation. There each value must have one writer.
//
// A client that tries again with the same values writes them several times. If all tries but one
// failed, the values are those of the one that did not. If two tries may have taken effect, nothing
// tells which of them a read saw. Then the value is left out, as if no transaction had written or
// read it, and doubt says so. A level that fails without the value fails with it too. The same goes
// for a value that a key held at first, by opening, and that a transaction may have written again.
func (t *transactions) history(opening []int64) (h *isolation.History, doubt string) {
	h = &isolation.History{
		Lists: t.l.Model == ModelAppend, Keys: len(t.l.Cells), Values: len(t.all), Txns: t.txns,
	}
	began := t.began(opening)
	if began == nil && !slices.ContainsFunc(t.all, func(e element) bool { return e.writes > 1 }) {
		return h, ""
	}
	nothing := int32(len(t.all)) // A value that no transaction writes, for reads of null.
	h.Values++
	writer, unclear := make([]int, h.Values), make([]bool, h.Values) // By value; plus 1.
	leaveOut := func(op *isolation.Op, format string, args ...any) {
		if unclear[op.Value] = true; doubt == "" {
			doubt = fmt.Sprintf(format, append(args, t.value(op.Value), t.l.Cells[op.Key])...)
		}
	}
	for i := range t.txns {
		for _, op := range t.txns[i].Ops {
			if op.Read {
				continue
			}
			before := writer[op.Value]
			switch {
			case began != nil && began[op.Value] && t.txns[i].End != isolation.Aborted:
				leaveOut(&op, "line %d writes %s to %s, which is also its initial value", t.calls[i].Line)
			case before == 0, t.txns[before-1].End == isolation.Aborted:
				writer[op.Value] = i + 1
			case t.txns[i].End != isolation.Aborted:
				leaveOut(&op, "lines %d and %d both write %s to %s", t.calls[before-1].Line, t.calls[i].Line)
			}
		}
	}
	isUnclear := func(v int32) bool { return unclear[v] }
	h.Txns = slices.Clone(t.txns)
	for i := range h.Txns {
		var ops []isolation.Op
		for _, op := range h.Txns[i].Ops {
			switch {
			case !op.Read && (unclear[op.Value] || writer[op.Value] != i+1):
				continue
			case op.Read && slices.ContainsFunc(op.Saw, isUnclear):
				if !h.Lists {
					continue
				}
				op.Saw = slices.DeleteFunc(slices.Clone(op.Saw), isUnclear)
			case op.Read && began != nil && len(op.Saw) > 0 && began[op.Saw[0]]:
				op.Saw = nil
			case op.Read && len(op.Saw) == 0 && began != nil && opening[op.Key] != search.Unset:
				op.Saw = []int32{nothing} // Which no transaction writes.
			}
			ops = append(ops, op)
		}
		h.Txns[i].Ops = ops
	}
	return h, doubt
}

// began returns by value whether its key held it at first. It is nil if all keys began empty.
func (t *transactions) began(opening []int64) []bool {
	if !slices.ContainsFunc(opening, func(v int64) bool { return v != search.Unset }) {
		return nil
	}
	began := make([]bool, len(t.all))
	for c, v := range opening {
		if n, named := t.numberOf[search.Content{Cell: int32(c), Value: v}]; named && v != search.Unset {
			began[n] = true
		}
	}
	return began
}
