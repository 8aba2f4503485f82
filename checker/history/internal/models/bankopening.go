package models

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/mc"
)

const (
	// readsToChoose is how many later reads tell which transfers the first read had seen, of those
	// that ran at the same time.
	readsToChoose = 3
	chooseSteps   = 1_000_000
)

// assumeBalances finds out how a bank began, if the history does not say it. It takes what the
// first read of all accounts saw, and undoes the transfers that had surely taken effect by then.
// The read may also have seen some of the transfers that ran at the same time. Later reads tell
// which.
func assumeBalances(h *search.History) {
	if s := SourceOf(h); s.Model != ModelBank || !s.Assume || s.told {
		return
	}
	for _, p := range h.Parts() {
		var opening []int64
		read := firstRead(p)
		if read != nil {
			opening = balancesBefore(p, read)
		}
		SourceOf(h).unopened = SourceOf(h).unopened || opening == nil
		for c, balance := range opening {
			whole := p.CellInFile(int32(c))
			h.Opening[whole] = balance
			line := SourceOf(h).Call(read.ID).Line
			SourceOf(h).assumed = append(SourceOf(h).assumed, assumption{whole, balance, line})
		}
	}
}

// readsAll reports whether an operation is a read of all accounts.
func readsAll(h *search.History, o *search.Operation) bool {
	return !o.Open && o.IsRead() && len(o.Program) == len(h.Opening)
}

// total is what a read saw in all accounts together.
func total(o *search.Operation) (total int64) {
	for _, in := range o.Program {
		total += in.Arg
	}
	return total
}

// firstRead returns the first read of all accounts that can be right: one that saw as much money as
// most reads, and no balance below 0. It returns nil if there is none.
func firstRead(h *search.History) *search.Operation {
	var reads []*search.Operation
	seen := map[int64]int{} // By total: how many reads saw it.
	for i := range h.Ops {
		o := &h.Ops[i]
		if !readsAll(h, o) || slices.ContainsFunc(o.Program, func(in search.Instruction) bool {
			return in.Arg < 0
		}) {
			continue
		}
		reads = append(reads, o)
		seen[total(o)]++
	}
	if reads == nil {
		return nil
	}
	return slices.MinFunc(reads, func(a, b *search.Operation) int {
		return cmp.Or(cmp.Compare(seen[total(b)], seen[total(a)]), cmp.Compare(a.Return, b.Return))
	})
}

// balancesBefore returns the balances that accounts opened with, if a read shows them. It takes the
// balances of the read, and undoes the transfers that come before the read in an order of the
// operations around it. If these have no order, it takes the longest one that some of them have. If
// the search takes too long, it returns nil.
func balancesBefore(h *search.History, read *search.Operation) []int64 {
	early := around(h, read)
	early.Opening = slices.Repeat([]int64{search.Unlearned}, len(h.Opening))
	for i := range early.Ops {
		o := &early.Ops[i]
		o.Program = slices.Clone(o.Program)
		for j := range o.Program {
			if o.Program[j].Code == search.Expect {
				o.Program[j].Code = search.Learn
			}
		}
	}
	found := early.DirectWithin(search.NewMeter(chooseSteps), search.MaxWidth, true)
	if found.Verdict == mc.Unknown {
		return nil
	}
	seen := make([]int64, len(h.Opening))
	for _, in := range read.Program {
		seen[in.Cell] = in.Arg
	}
	opening := slices.Clone(seen)
	for _, id := range found.Prefix[:max(0, slices.Index(found.Prefix, read.ID))] {
		at := slices.IndexFunc(early.Ops, func(o search.Operation) bool { return o.ID == id })
		for _, in := range early.Ops[at].Program {
			if in.Code == search.Add {
				opening[in.Cell] -= in.Arg
			}
		}
	}
	if slices.Min(opening) < 0 { // A transfer had no money, whatever the accounts opened with.
		return seen
	}
	return opening
}

// around returns the beginning of a history, up to a few reads after the transfers that ran during
// a read. What returned later has no answer there.
func around(h *search.History, read *search.Operation) *search.History {
	last := read.Return
	var after []int64
	for i := range h.Ops {
		if o := &h.Ops[i]; !o.Open && o.Call <= read.Return {
			last = max(last, o.Return)
		}
	}
	for i := range h.Ops {
		if o := &h.Ops[i]; readsAll(h, o) && o.Call > last {
			after = append(after, o.Return)
		}
	}
	slices.Sort(after)
	end := int64(math.MaxInt64)
	if len(after) >= readsToChoose {
		end = after[readsToChoose-1]
	}
	var ops []search.Operation
	for _, o := range h.Ops {
		if o.Call <= end {
			o.Open = o.Open || o.Return > end
			ops = append(ops, o)
		}
	}
	return h.With(ops)
}

// quickBank looks for a read of all accounts that saw too much money, or too little. No transfer
// changes how much there is.
func quickBank(h *search.History, _ int) search.Result {
	for _, p := range h.Parts() {
		money := int64(0)
		for _, balance := range p.Opening {
			money += balance
		}
		for i := range p.Ops {
			o := &p.Ops[i]
			if total := total(o); !SourceOf(h).unopened && readsAll(p, o) && total != money {
				return quickResult(h, argument{
					fmt.Sprintf("The balances of this read add up to %d, not %d:", total, money), o,
				})
			}
		}
	}
	return search.Result{Stuck: -1}
}
