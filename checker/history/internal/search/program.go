package search

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// CellInFile returns the number of a cell in the whole history.
func (h *History) CellInFile(cell int32) int32 {
	if h.Whole == nil {
		return cell
	}
	return h.Whole[cell]
}

// An Opcode is what an instruction does to its cell.
type Opcode uint8

// What an instruction does.
const (
	Expect  Opcode = iota + 1 // The cell must hold arg.
	Assign                    // The cell becomes arg.
	Add                       // The cell grows by arg, and must not fall below zero.
	Propose                   // The cell becomes arg if it is unset.
	Push                      // The cell, which stands for a list, gets arg at its end.
	Learn                     // The cell must hold arg, or a balance that is not known until then.
	Step                      // The cell, a state of a porcupine.Model, takes its operation arg.
	Shift                     // The cell, a text, makes room at its end. See AppendText.
	Attach                    // The cell gets the text with the sum arg in that room.
	Differ                    // The cell must not hold arg: the comparison of a cas failed.
)

// Values that no client writes. Registers, outcomes and keys hold numbers of values from 1, and
// accounts hold their balance.
const (
	Unset  int64 = 0
	Hidden int64 = -1 // Decided, but not seen yet; the first read learns the value.

	// Unlearned is what an account holds if its balance is not known. An account with Unlearned+5
	// has got 5 since then. So it has at least 5.
	Unlearned = int64(1) << 60
)

// An Instruction is one test or change of one cell.
type Instruction struct {
	Code Opcode
	Cell int32
	Arg  int64
}

// A Program is what an operation does, its answer included.
type Program = []Instruction

// On is an instruction for a cell.
func (c Opcode) On(cell int32, arg int64) Instruction { return Instruction{c, cell, arg} }

// Content is what the cell holds after an Assign, or must hold for an Expect.
func (in *Instruction) Content() Content { return Content{in.Cell, in.Arg} }

// Observes reports whether an instruction only tests its cell.
func (in *Instruction) Observes() bool { return in.Code == Expect || in.Code == Differ }

// apply runs program on cells and reports whether all its tests passed; if not, cells are spoilt.
// Only Step needs states.
func apply(states *numbering, cells []int64, program []Instruction) bool {
	for i := range program {
		in := &program[i]
		cell := &cells[in.Cell]
		switch in.Code {
		case Expect:
			if *cell == in.Arg {
				continue
			}
			if *cell != Hidden || in.Arg <= Unset {
				return false
			}
			*cell = in.Arg
		case Differ:
			if *cell == in.Arg {
				return false
			}
		case Assign:
			*cell = in.Arg
		case Add:
			least := Unset
			if *cell >= Unlearned {
				least = Unlearned
			}
			if *cell += in.Arg; *cell < 0 {
				return false
			}
			*cell = max(*cell, least)
		case Propose:
			if *cell == Unset {
				*cell = in.Arg
			}
		case Push:
			*cell = Pushed(*cell, in.Arg)
		case Shift:
			*cell = shifted(*cell, in.Arg)
		case Attach:
			*cell = attached(*cell, in.Arg)
		case Learn:
			if *cell != in.Arg && (*cell < Unlearned || *cell-Unlearned > in.Arg) {
				return false
			}
			*cell = in.Arg
		case Step:
			if *cell = states.step(*cell, in.Arg); *cell == refused {
				return false
			}
		}
	}
	return true
}

// fits reports whether program passes on cells and changes nothing: it only expects what is there.
func fits(cells []int64, program []Instruction) bool {
	for i := range program {
		if in := &program[i]; !in.Observes() || (cells[in.Cell] == in.Arg) != (in.Code == Expect) {
			return false
		}
	}
	return true
}

// An Operation is one that took effect, or may have.
type Operation struct {
	events.Span
	ID      int // Its place in what the caller passed.
	Program []Instruction
}

// IsRead reports whether the operation only expects.
func (o *Operation) IsRead() bool {
	for i := range o.Program {
		if !o.Program[i].Observes() {
			return false
		}
	}
	return true
}

// A moment is the call or the return of an operation.
type moment struct {
	Time     int64
	Op       int32 // Index into History.Ops.
	IsReturn bool
}

// An Origin is where a history was loaded from. It knows what cells and values are called there.
type Origin interface {
	DescribeCell(cell int32, value int64) string
	MayOpenWithAny() bool // Nothing says what a cell held at first, so it may have been any value.
}

// A History is a set of operations on a row of cells, ready to be judged. It is not changed by
// judging, and may be judged by several goroutines at once.
type History struct {
	Opening []int64 // The cells before the first operation.
	Whole   []int32 // In a part: the numbers of its cells in the whole history; else nil.
	Ops     []Operation
	Moments []moment // Both ends of every operation in order; open ones have no return.
	From    Origin   // The events it was loaded from, if it was.
	User    *User    // The porcupine.Model whose operations these are, if they are.

	ctx context.Context // When to stop judging; nil for never.
}

// NewHistory keeps those operations that can matter, and orders their ends.
func NewHistory(opening []int64, ops []Operation) *History {
	h := &History{Opening: opening, Ops: dropUnobserved(ops)}
	h.Moments = make([]moment, 0, 2*len(h.Ops))
	for i := range h.Ops {
		o := &h.Ops[i]
		h.Moments = append(h.Moments, moment{o.Call, int32(i), false})
		if !o.Open {
			h.Moments = append(h.Moments, moment{o.Return, int32(i), true})
		}
	}
	slices.SortFunc(h.Moments, func(a, b moment) int {
		if a.Time != b.Time {
			return cmp.Compare(a.Time, b.Time)
		}
		if a.IsReturn != b.IsReturn { // Calls first: closed intervals that touch are concurrent.
			if b.IsReturn {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.Op, b.Op)
	})
	return h
}

// dropUnobserved removes operations that look at nothing. It also removes open operations whose
// effect no other operation can have seen: they change nothing, or write only values that no
// operation expects. A valid order stays valid without such an operation, because no operation
// reads the cell until it changes again. So the verdict is the same, and a history with many lost
// requests stays small. But a Differ observes every value that its cell may hold.
func dropUnobserved(ops []Operation) []Operation {
	var expected map[Content]bool
	compared := map[int32]bool{}
	if slices.ContainsFunc(ops, func(o Operation) bool { return o.Open }) {
		expected = map[Content]bool{}
		for i := range ops {
			for _, in := range ops[i].Program {
				if in.Code == Expect {
					expected[in.Content()] = true
				}
				if in.Code == Differ {
					compared[in.Cell] = true
				}
			}
		}
	}
	return slices.DeleteFunc(ops, func(o Operation) bool {
		return !slices.ContainsFunc(o.Program, func(in Instruction) bool {
			switch in.Code {
			case Expect, Differ:
				return !o.Open
			case Assign, Propose:
				return !o.Open || in.Arg == Hidden || expected[in.Content()] || compared[in.Cell]
			default:
				return true
			}
		})
	})
}

// A Content is a value in a cell.
type Content struct {
	Cell  int32
	Value int64
}

// CheckSpan returns an error for an operation that returns before it is called.
func CheckSpan(i int, s events.Span) error {
	if !s.Open && s.Return < s.Call {
		return fmt.Errorf("history: operation %d returns at %d, before its call at %d", i, s.Return,
			s.Call)
	}
	return nil
}

// appendProgram appends an encoding of a program that tells it from every other.
func appendProgram(dst []byte, program []Instruction) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(program)))
	for _, in := range program {
		dst = append(dst, byte(in.Code))
		dst = binary.AppendUvarint(dst, uint64(in.Cell))
		dst = binary.AppendVarint(dst, in.Arg)
	}
	return dst
}

// Parts splits a history into histories that share no cell, in the order of their first cells.
// Linearizability is local (Herlihy and Wing 1990, theorem 1): the whole is linearizable if and
// only if each part is, and the parts are far cheaper. There is at least one part.
func (h *History) Parts() []*History {
	parent := make([]int32, len(h.Opening))
	for c := range parent {
		parent[c] = int32(c)
	}
	root := func(c int32) int32 {
		for parent[c] != c {
			parent[c] = parent[parent[c]]
			c = parent[c]
		}
		return c
	}
	for i := range h.Ops {
		for _, in := range h.Ops[i].Program {
			a, b := root(h.Ops[i].Program[0].Cell), root(in.Cell)
			parent[max(a, b)] = min(a, b)
		}
	}
	roots := 0
	for c := range parent {
		if root(int32(c)) == int32(c) {
			roots++
		}
	}
	if roots > 1 {
		if parts := h.split(root); len(parts) > 0 {
			return parts
		}
	}
	return []*History{h}
}

// split makes a history of each set of cells that have the same root.
func (h *History) split(root func(int32) int32) []*History {
	var parts []*History
	partOf := make([]int32, len(h.Opening)) // By root cell.
	cellIn := make([]int32, len(h.Opening)) // Number of each cell in its part.
	for c, v := range h.Opening {
		r := root(int32(c))
		if r == int32(c) { // A root is the least cell of its set, so it comes first.
			partOf[r] = int32(len(parts))
			parts = append(parts, &History{From: h.From, User: h.User, ctx: h.ctx})
		}
		p := parts[partOf[r]]
		cellIn[c] = int32(len(p.Opening))
		p.Opening, p.Whole = append(p.Opening, v), append(p.Whole, int32(c))
	}
	opIn := make([]int32, len(h.Ops))
	for i := range h.Ops {
		o := h.Ops[i]
		p := parts[partOf[root(o.Program[0].Cell)]]
		o.Program = slices.Clone(o.Program)
		for j := range o.Program {
			o.Program[j].Cell = cellIn[o.Program[j].Cell]
		}
		opIn[i] = int32(len(p.Ops))
		p.Ops = append(p.Ops, o)
	}
	for _, m := range h.Moments {
		p := parts[partOf[root(h.Ops[m.Op].Program[0].Cell)]]
		m.Op = opIn[m.Op]
		p.Moments = append(p.Moments, m)
	}
	return slices.DeleteFunc(parts, func(p *History) bool { return len(p.Ops) == 0 })
}

// End returns when the operation returned, and the end of time if it is open.
func (o *Operation) End() int64 {
	if o.Open {
		return math.MaxInt64
	}
	return o.Return
}

// Written returns each content that operations name, and whether one of them writes it.
func Written(ops []Operation) map[Content]bool {
	all := map[Content]bool{}
	for _, o := range ops {
		for _, in := range o.Program {
			all[in.Content()] = all[in.Content()] || !in.Observes()
		}
	}
	return all
}

// With returns a history of other operations on the same cells.
func (h *History) With(ops []Operation) *History {
	other := NewHistory(h.Opening, ops)
	other.From, other.User, other.Whole, other.ctx = h.From, h.User, h.Whole, h.ctx
	return other
}

// Pushed is what a cell holds after a value was appended to its list: a number that stands for the
// whole list. Two lists have the same number with a probability of 2^-62.
func Pushed(list, value int64) int64 {
	x := uint64(list)*0x9e3779b97f4a7c15 + uint64(value)
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	return int64((x^x>>32)>>2 | 1<<62) // Above all numbers of values, and positive.
}
