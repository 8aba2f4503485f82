package models

import (
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/mc"
)

// qualifyInferredPass weakens a pass that rests on inferred balances. If a transfer before the
// first read went wrong, its accounts only seem to have started with other balances. The number of
// such transfers depends on the scheduling, so it is reported, but does not decide the verdict.
//
// A single, final read fits any loss, so that pass is Unknown, unless equal balances explain it
// (mutant history-bank-confirms-itself).
func qualifyInferredPass(h *search.History, r search.Result) search.Result {
	parts := h.Partitions()
	unchecked, all := SourceOf(h).countTransfers(parts)
	if unchecked == 0 {
		return r
	}
	isUnequal := slices.ContainsFunc(parts, refutesEqualBalances)
	r.Reason = fmt.Sprintf("%d of %s could not be checked, because the initial balances were "+
		"inferred from a later read", unchecked, events.Plural(all, "transfer"))
	if isUnequal {
		r.Reason += "; the accounts cannot have started equal, unless money was lost, created " +
			"or misplaced"
	}
	r.Reason += `: give the initial balances in the form --initial '{"a":100,"b":100}'`
	hasOnlyFinalRead := unchecked == all && !slices.ContainsFunc(parts, hasSeveralReads)
	if hasOnlyFinalRead && (isUnequal || h.Expired()) { // A deadline must not turn Unknown into Ok.
		return withDoubt(r, r.Reason)
	}
	return r
}

// countTransfers counts the transfers that began before the response which gave the initial
// balances, and all transfers. A failed one counts, because it may have taken effect by mistake.
func (s *Source) countTransfers(parts []*search.History) (unchecked, all int) {
	inferredAt := map[string]int{} // Each independent key is a bank of its own.
	for _, p := range parts {
		read := s.Call(firstRead(p).ID)
		inferredAt[read.Key] = max(inferredAt[read.Key], read.End)
	}
	for _, c := range s.Calls {
		if c.F != "transfer" {
			continue
		}
		all++
		if c.At < inferredAt[c.Key] {
			unchecked++
		}
	}
	return unchecked, all
}

func hasSeveralReads(h *search.History) bool {
	first := firstRead(h)
	return slices.ContainsFunc(h.Ops, func(o search.Operation) bool {
		return o.ID != first.ID && !o.Open && o.IsRead()
	})
}

// refutesEqualBalances reports whether the first reads rule out equal initial balances. A search
// that gives up refutes nothing, so no number of timeouts fails a correct, equal bank.
func refutesEqualBalances(h *search.History) bool {
	if slices.Min(h.Initial) == slices.Max(h.Initial) {
		return false // The history has passed with them.
	}
	read, accounts := firstRead(h), int64(len(h.Initial))
	if total(read)%accounts != 0 {
		return true
	}
	equal := around(h, read)
	equal.Initial = slices.Repeat([]int64{total(read) / accounts}, len(h.Initial))
	return equal.Search(chooseSteps).Verdict == mc.Violated
}
