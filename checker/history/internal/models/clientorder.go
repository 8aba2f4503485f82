package models

import (
	"slices"

	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/search"
)

// These bound the search of checkClientOrder in the models that owe their passes to a monitor. A
// queue has no partitions, and its search rarely finishes a long history.
const (
	clientOrderSteps = 20 // For each operation.
	maxOrderedQueue  = 1000
)

// ignoresClientOrder reports whether a model has a monitor that can pass a history by its intervals
// alone.
func (m Model) ignoresClientOrder() bool {
	return m == ModelSet || m == ModelQueue || m == ModelMutex
}

// checkClientOrder checks a history with each client's operations in order. It returns nil if the
// times already say that, if the model has no search, or if a bounded search did not finish.
func checkClientOrder(h *search.History, budget int) *search.Result {
	s := SourceOf(h)
	if !s.file.HasSequentialTies() || s.Model.HasRule() ||
		(s.Model == ModelQueue && len(h.Ops) > maxOrderedQueue) {
		return nil
	}
	isBounded := s.Model.ignoresClientOrder()
	if isBounded {
		budget = min(budget, clientOrderSteps*min(500+len(h.Ops), 20_000))
	}
	clientOf := func(id int) [2]int { return s.file.Sequence(&s.Call(id).Event) }
	r := checkAssumptions(h.InClientOrder(clientOf), budget)
	if isBounded && r.ReachedLimit() {
		return nil
	}
	return &r
}

// orderClients gives the transactions the order of their clients, if h has that constraint.
func (t *transactions) orderClients(h *search.History, all *isolation.History) {
	if !h.HasClientOrder() {
		return
	}
	index := make(map[int]int32, len(t.calls)) // By ID.
	for i, c := range t.calls {
		index[c.ID] = int32(i)
	}
	all.Txns = slices.Clone(all.Txns)
	h.Handovers(func(op, next int32) {
		all.Txns[index[h.Ops[op].ID]].Next = 1 + index[h.Ops[next].ID]
	})
}
