package search

import (
	"slices"

	"paxoscommit/checker/mc"
)

// A balance depends on all earlier transfers, and a repeated value may come from any earlier write.
// So a proof of a conflict must search the whole past, and fails in a long history. A cut replaces
// that past by a summary, in such a way that a linearizable history stays linearizable. A violation
// after a cut is therefore a violation of the whole history.

// A cut returns the history that remains after it.
type cut func() *History

// cutShare is the fraction of the budget that each search after a cut gets.
const cutShare = 10

// ShrinkBank is Shrink for the violated partition of a bank, or nil if no cut leaves a violation.
// It keeps all transfers since a recent cut, because any of them may be the wrong one. If those are
// more than limit, it keeps only one account, and then only a conflict.
func (h *History) ShrinkBank(r Result, budget, limit int) *History {
	past, stuck := h.untilStuck(r)
	if past == nil {
		return nil
	}
	budget /= cutShare
	var recent *History
	for _, cuts := range [...][]cut{past.readCuts(stuck), past.transferCuts(stuck)} {
		rest := lastViolated(cuts, budget)
		if rest == nil {
			continue
		}
		rest = rest.withFewReads(budget)
		if len(rest.Ops) <= limit {
			return rest
		}
		if recent == nil || len(rest.Ops) < len(recent.Ops) {
			recent = rest
		}
	}
	if recent == nil {
		return nil
	}
	if alone := recent.refuteByCell(h.meter(budget)); alone.Verdict == mc.Violated {
		recent = ViolatedPartition(alone)
	}
	if len(recent.Ops) <= limit {
		return recent
	}
	return recent.Shrink(Result{Verdict: mc.Violated, Stuck: -1}, budget)
}

// withFewReads omits the reads that a violated history does not need.
func (h *History) withFewReads(budget int) *History {
	var reads, writes []Operation
	for _, o := range h.Ops {
		if o.IsRead() {
			reads = append(reads, o)
		} else {
			writes = append(writes, o)
		}
	}
	s := shrinker{History: h, left: budget}
	reads = s.minimize(reads, func(reads []Operation) bool {
		return s.violated(h.With(slices.Concat(writes, reads)))
	})
	return h.With(slices.Concat(writes, reads))
}

// ShrinkRegisters is Shrink for a violated partition whose operations only read and write, or nil
// if no cut leaves a violation. The operations before the cut have lost their reads.
func (h *History) ShrinkRegisters(r Result, budget int) *History {
	past, stuck := h.untilStuck(r)
	if past == nil {
		return nil
	}
	recent := lastViolated(past.writeCuts(stuck), budget/cutShare)
	if recent == nil {
		return nil
	}
	return recent.Shrink(Result{Verdict: mc.Violated, Stuck: -1}, budget)
}

// untilStuck returns the stuck operation, and the history up to its response. Both are nil if r
// names none.
func (h *History) untilStuck(r Result) (*History, *Operation) {
	stuck := h.byID()[r.Stuck]
	if stuck == nil {
		return nil, nil
	}
	return h.With(OpsUntil(h.Ops, stuck.Return)), stuck
}

// lastViolated tries ever earlier cuts, and returns the first remainder that is violated, or nil.
func lastViolated(cuts []cut, budget int) *History {
	for back := 1; back <= len(cuts); back += 1 + back/2 {
		rest := cuts[len(cuts)-back]()
		switch r, _ := rest.runCheckers(budget); r.Verdict {
		case mc.Violated:
			return rest
		case mc.Unknown:
			return nil // A longer history is probably no easier.
		case mc.Holds:
		}
	}
	return nil
}

// writeCuts returns a cut for each response before the stuck operation.
func (h *History) writeCuts(stuck *Operation) (cuts []cut) {
	for _, e := range h.Endpoints {
		if e.IsReturn && e.Time < stuck.Call {
			cuts = append(cuts, func() *History { return h.afterWrites(e.Time, stuck) })
		}
	}
	return cuts
}

// afterWrites omits the reads of the operations that have begun by a time, and the operations whose
// writes were all definitely overwritten by then (mutant history-cut-forgets-write). It keeps the
// last write of each value that the stuck operation read, so that a stale read remains one.
func (h *History) afterWrites(time int64, stuck *Operation) *History {
	newest := make([]int64, len(h.Initial)) // By cell: the last call of a write that has returned.
	lastWrite := map[Content]int{}
	for _, o := range h.Ops {
		for _, in := range o.Program {
			if in.Code == Assign && o.End() <= time {
				newest[in.Cell] = max(newest[in.Cell], o.Call)
				lastWrite[in.Content()] = o.ID
			}
		}
	}
	var ops []Operation
	for _, o := range h.Ops {
		isNeeded := func(in Instruction) bool {
			wasRead := slices.Contains(stuck.Program, Expect.On(in.Cell, in.Arg))
			return in.Code == Assign &&
				(o.End() >= newest[in.Cell] || (wasRead && lastWrite[in.Content()] == o.ID))
		}
		if o.Call > time {
			ops = append(ops, o)
		} else if slices.ContainsFunc(o.Program, isNeeded) {
			o.Program = slices.DeleteFunc(slices.Clone(o.Program), func(in Instruction) bool {
				return in.Observes()
			})
			ops = append(ops, o)
		}
	}
	return h.With(ops)
}

// readCuts returns a cut for each read of all accounts that precedes the stuck operation.
func (h *History) readCuts(stuck *Operation) (cuts []cut) {
	for i := range h.Ops {
		read := &h.Ops[i]
		if !read.IsRead() || len(read.Program) < len(h.Initial) || read.Return >= stuck.Call {
			continue
		}
		cuts = append(cuts, func() *History { return h.afterRead(read) })
	}
	return cuts
}

// afterRead opens the bank with what a read of all accounts returned. That may or may not include a
// concurrent transfer, which therefore becomes indeterminate (mutant history-cut-repeats-transfer).
func (h *History) afterRead(read *Operation) *History {
	unused := 0
	for i := range h.Ops {
		unused = max(unused, h.Ops[i].Process+1)
	}
	var ops []Operation
	for _, o := range h.Ops {
		if o.End() < read.Call {
			continue
		}
		if o.Call <= read.Return && !o.Open {
			o.Open = true
			o.Process = unused // In a file, no process continues after an indeterminate operation.
			unused++
		}
		ops = append(ops, o)
	}
	rest := h.With(ops)
	rest.Initial = make([]int64, len(h.Initial))
	for _, in := range read.Program {
		rest.Initial[in.Cell] = in.Arg
	}
	return rest
}

// transferCuts returns a cut for each response before the stuck operation at which the finished
// transfers fund all pending ones. Those can then be linearized after the cut. Otherwise one could
// overdraw an account only because it was moved (mutant history-cut-overdraws).
func (h *History) transferCuts(stuck *Operation) (cuts []cut) {
	spare, overdrawn := slices.Clone(h.Initial), 0
	for _, e := range h.Endpoints {
		if e.Time >= stuck.Call {
			break
		}
		for _, in := range h.Ops[e.Op].Program {
			if in.Code != Add || (in.Arg > 0) != e.IsReturn { // Debit at the call, credit at the return.
				continue
			}
			if spare[in.Cell] < 0 {
				overdrawn--
			}
			spare[in.Cell] += in.Arg
			if spare[in.Cell] < 0 {
				overdrawn++
			}
		}
		if e.IsReturn && overdrawn == 0 {
			cuts = append(cuts, func() *History { return h.afterTransfers(e.Time) })
		}
	}
	return cuts
}

// afterTransfers adds the transfers that have returned by a time to the opening balances, and omits
// them and the reads that have begun.
func (h *History) afterTransfers(time int64) *History {
	opening := slices.Clone(h.Initial)
	var ops []Operation
	for _, o := range h.Ops {
		switch {
		case o.IsRead() && o.Call <= time: // It may precede a transfer that has returned.
		case o.End() > time:
			ops = append(ops, o)
		default:
			for _, in := range o.Program {
				opening[in.Cell] += in.Arg
			}
		}
	}
	rest := h.With(ops)
	rest.Initial = opening
	return rest
}
