package search

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"paxoscommit/checker/mc"
)

// Limits of porcupine, whose memory grows with the square of the length: it keeps a bit for each
// operation, in each state that it has met.
const (
	porcupineBytes = 256 << 20 // For what porcupine keeps of the states that it has met.
	entryBytes     = 128       // For one state, besides its cells and a bit for each operation.
)

// porcupine judges a history of one part by the porcupine library. The meter bounds the steps, each
// an application of an operation to a state. The verdict is Unknown if they are spent, or if what
// porcupine remembers would outgrow 256 MiB, as it does for a part of more than about 40,000
// operations. Prefix and Stuck are not filled in.
func (h *History) porcupine(m *Meter) Result {
	left := h.maxSteps()
	if left < len(h.Ops) {
		return Result{Reason: "the history is too long for Porcupine", Stuck: -1}
	}
	refused := false
	cost := 1 + len(h.Ops)/1000 // A step copies and hashes a bit for each operation.
	model := h.Sequential(func(*Operation) bool {
		m.left -= cost
		left--
		refused = refused || left < 0 || !m.goesOn()
		return !refused
	})
	switch legal := porcupine.CheckOperations(model, h.Operations()); {
	case legal:
		return Result{Verdict: mc.Holds, Stuck: -1}
	case left < 0:
		return Result{Reason: outOfSpace, Stuck: -1}
	case refused:
		return Result{Reason: outOfSteps, Stuck: -1}
	default:
		return Result{Verdict: mc.Violated, Stuck: -1}
	}
}

// maxSteps is how many states porcupine may meet within porcupineBytes.
func (h *History) maxSteps() int {
	return porcupineBytes / (entryBytes + len(h.Ops)/8 + 8*len(h.Opening))
}

// Operations puts the history in porcupine's form. A call without a return would make porcupine
// answer "no", so open operations return at the end of time.
func (h *History) Operations() []porcupine.Operation {
	ops := make([]porcupine.Operation, len(h.Ops))
	for i := range h.Ops {
		o := &h.Ops[i]
		ops[i] = porcupine.Operation{Input: o, Call: o.Call, Return: o.End()}
	}
	return ops
}

// Sequential is the model under which porcupine judges operations. Porcupine must place every
// operation. So an open operation that cannot take effect passes, and changes nothing, as if it had
// never happened. Before each step the model calls allow. If allow has refused a step, an answer
// "no" of porcupine means nothing.
func (h *History) Sequential(allow func(*Operation) bool) porcupine.Model {
	m := h.cellModel()
	if h.User != nil {
		m = h.User.asItIs()
	}
	step := m.Step
	m.Step = func(state, input, _ any) (bool, any) {
		o := input.(*Operation)
		if !allow(o) {
			return false, state
		}
		if ok, next := step(state, o, nil); ok {
			return true, next
		}
		return o.Open, state
	}
	return m
}

// cellModel runs programs on cells.
func (h *History) cellModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return h.Opening },
		Step: func(state, input, _ any) (bool, any) {
			cells := slices.Clone(state.([]int64))
			return apply(nil, cells, input.(*Operation).Program), cells
		},
		Equal: func(a, b any) bool { return slices.Equal(a.([]int64), b.([]int64)) },
		Hash:  func(state any) uint64 { return HashCells(state.([]int64)) },
	}
}
