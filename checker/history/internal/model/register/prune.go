package register

import (
	"maps"
	"math"
	"slices"

	"paxoscommit/checker/history/internal/model"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/mc"
)

// A registerPrefix is the history of one register so far, during a pass of prune.
type registerPrefix struct {
	ops      []search.Operation // Pending operations are among them, as indeterminate ones.
	nilReads []search.Operation // Reads of nil, which may mean "unknown" or "absent".

	// since is the earliest invocation of an operation that is pending, or yet to come.
	since int64

	// The history is checked both without and with its nil reads. Each predicate tells which
	// operations one of those checks no longer needs.
	prunable, prunableWithNilReads func(*search.Operation) bool
}

// prune drops register operations that cannot affect the verdict of any continuation. Memory then
// depends on concurrency and on the number of indeterminate operations, not on the length of the
// history. An operation is dropped only after the prefix that contains it has been checked.
func prune(l *model.Loader) {
	if l.Discarding || len(l.Ops) < l.PruneAt {
		return
	}
	// Only the end of the file shows which value a delete writes, so no prefix can be checked yet.
	// And checkClientOrder needs every operation of a file that is in memory anyway.
	if l.EmptyMayBeMissing() || l.File.HasSequentialTies() {
		return
	}
	completed := len(l.Ops)
	pending := l.Unfinished()
	// A pending write may have taken effect. Without it, a read of its value would be a violation.
	for _, c := range pending {
		_ = l.Operation(c, nil) // An error recurs at its completion.
	}
	l.InferInitial(l.Ops)
	if l.MayTestReplies() { // A reply may name any earlier value.
		l.Ops, l.PruneAt = l.Ops[:completed], math.MaxInt
		return
	}
	registers := splitByRegister(l, pending)
	pruneNilReads(l, registers)
	if violated := findPrunable(l, registers); violated {
		// No extension of this prefix is linearizable. Keep it whole for the report, with its pending
		// operations, and discard the rest of the file.
		l.Discarding = true
		return
	}
	pruneByTime(l, registers, pending)
	// The pending operations go too, because each is loaded again when it completes.
	l.Ops = slices.DeleteFunc(l.Ops[:completed], func(o search.Operation) bool {
		r := &registers[o.Program[0].Cell]
		isPruned := r.prunable(&o) && r.prunableWithNilReads(&o)
		if isPruned {
			l.NotePruned(&o)
		}
		return isPruned
	})
	l.Pruned += completed - len(l.Ops)
	// A pass visits every operation that remains. Doubling keeps the total work linear, even if
	// nothing can be pruned.
	l.PruneAt = 2*len(l.Ops) + l.Batch
	forget(l)
}

// splitByRegister returns the prefix of each register, indexed by its cell. Nothing is prunable
// until findPrunable says so.
func splitByRegister(l *model.Loader, pending []*model.Call) []registerPrefix {
	registers := slices.Repeat([]registerPrefix{{
		since:                int64(l.At) + 1,
		prunable:             func(*search.Operation) bool { return false },
		prunableWithNilReads: func(*search.Operation) bool { return true },
	}}, len(l.Cells))
	for _, o := range l.Ops {
		r := &registers[o.Program[0].Cell]
		r.ops = append(r.ops, o)
	}
	for _, o := range l.NilReads {
		r := &registers[o.Program[0].Cell]
		r.nilReads = append(r.nilReads, o)
	}
	for _, c := range pending {
		if cell, ok := l.CellOf[c.Key]; ok {
			r := &registers[cell]
			r.since = min(r.since, int64(c.At))
		}
	}
	return registers
}

// pruneNilReads checks each register with nil as "absent", and drops the nil reads that this check
// no longer needs. It also sets prunableWithNilReads, because a nil read that stays may need the
// delete that it observed.
func pruneNilReads(l *model.Loader, registers []registerPrefix) {
	l.NilReads = l.NilReads[:0]
	for cell := range registers {
		r := &registers[cell]
		if len(r.nilReads) == 0 {
			continue
		}
		prunable, violated := search.Prunable(r.since, l.Initial[cell], slices.Concat(r.ops, r.nilReads))
		if violated {
			// The violation must outlive its operations. Otherwise a long history passes although a
			// read has found its data lost. Mutant history-nil-pruned forgets it.
			l.NilViolates = true
			continue
		}
		r.prunableWithNilReads = prunable
		for _, o := range r.nilReads {
			if !prunable(&o) {
				l.NilReads = append(l.NilReads, o)
			}
		}
	}
}

// findPrunable checks each register without its nil reads, and sets prunable. It reports whether a
// register has a violation that no later event can excuse.
func findPrunable(l *model.Loader, registers []registerPrefix) bool {
	for cell := range registers {
		r := &registers[cell]
		prunable, violated := search.Prunable(r.since, l.Initial[cell], r.ops)
		switch {
		case !violated:
			r.prunable = prunable
		case mayExcuse(l, cell):
			// The register keeps all its operations, and a later pass checks them again.
		default:
			return true
		}
	}
	return false
}

// mayExcuse reports whether later events can explain what looks like a violation of a cell. A
// pending cas may reveal its initial value, and a read of "" may show what a delete restores.
// Discarding those events would leave them unchecked.
func mayExcuse(l *model.Loader, cell int) bool {
	return (l.Assumes() && !l.Known[cell]) || (l.SawDelete && !l.SawNull)
}

func lacksPrunedWrites(h *search.History, r search.Result) bool {
	if model.SourceOf(h).Pruned == 0 || r.Verdict != mc.Violated {
		return false
	}
	for c, has := range search.Written(r.ViolatedPartition().Ops) {
		if !has && c.Value != search.Unset {
			return true
		}
	}
	return false
}

// forget releases the calls and values that no remaining operation needs. Initial values stay: the
// report names them, and the first read of a later key must get the same number for its value.
func forget(l *model.Loader) {
	kept, values := map[int]int{}, map[int64]bool{search.Unset: true, l.DefaultInitial: true}
	for _, v := range l.Initial {
		values[v] = true
	}
	for _, a := range l.Possible {
		values[a.Value] = true
	}
	for i := range l.Ops {
		kept[l.Ops[i].ID] = i
		for _, in := range l.Ops[i].Program {
			values[in.Arg] = true
		}
	}
	l.ForgetReplies(kept)
	l.Calls = slices.DeleteFunc(l.Calls, func(c *model.Call) bool {
		_, isKept := kept[c.ID]
		return c.Outcome != 0 && !isKept
	})
	maps.DeleteFunc(l.Words, func(v int64, _ string) bool { return !values[v] })
	maps.DeleteFunc(l.ValueOf, func(_ string, v int64) bool { return !values[v] })
}

// pruneByTime restricts pruning to what neither order needs. A read that was logged late may need
// a write that the order of the lines has overwritten (mutant history-retime-prunes-by-line). The
// latest calls stay, as a margin for invocations that are not logged yet.
func pruneByTime(l *model.Loader, registers []registerPrefix, pending []*model.Call) {
	order := &l.TimeOrder
	before := max(order.Horizon, l.Calls[0].Time)
	order.Horizon = max(order.Horizon, l.Calls[len(l.Calls)*15/16].Time)
	if order.Horizon <= before { // Nothing could be pruned while the clock stands still.
		order.IsLost = true
	}
	if order.IsLost || l.Form != reader.FormJSON {
		return
	}
	since := slices.Repeat([]int64{order.Horizon}, len(registers))
	for _, c := range pending {
		if cell, ok := l.CellOf[c.Key]; ok {
			since[cell] = min(since[cell], c.Logged().Nanos)
		}
	}
	for cell := range registers {
		r := &registers[cell]
		l.Retime(r.ops)
		byLine := r.prunable
		byTime, violated := search.Prunable(since[cell], l.Initial[cell], r.ops)
		r.prunable = func(o *search.Operation) bool { return !violated && byLine(o) && byTime(o) }
	}
}
