package search

import (
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/mc"
)

// maxWords bounds the set of configurations of the direct checker: 2^21 words are 16 MiB.
const maxWords = 1 << 21

// direct judges a history of one part by just-in-time linearization (Lowe 2017). A configuration
// says what the cells hold, and which of the running operations have taken effect. direct goes
// through the calls and returns in order, and keeps every configuration that they allow. An
// operation takes effect at the last moment: when it returns, it must do so, and any others that
// are running may do so before it. If no configuration is left, the history is not linearizable.
//
// Most configurations can be left out without a change of the verdict:
//
//   - A read that fits takes effect at once, because it changes nothing. If the register holds 3, a
//     running "read -> 3" needs no second way in which it waits.
//   - Equal operations take effect in the order of their returns. Of two running "write 3", the one
//     that returns first goes first. Open ones never return, so only their number counts.
//   - An open write waits until an operation sees it. A lost "write 4" that no read needs never
//     takes effect.
//   - Of two configurations with the same cells, one is enough if it has used fewer open operations
//     and has more reads behind it. Say that the register holds 3 in both, and that only one has
//     used a lost "write 4" on its way. The other one is enough, because it can still use that
//     write.
//
// It begins with a narrow search, which keeps only the most promising configuration after each
// return, and so is fast with any number of clients. If none is left, it goes back a little and
// keeps more. If a narrow search reaches the end, that is an order, and the history holds. If it
// gives up, a search that keeps all decides.
//
// Memory depends on how many operations run at once, not on the length of the history. The meter
// bounds the steps: one application of an operation to a configuration, or one comparison of two.
// The verdict is Unknown if they are spent, or if the configurations outgrow 16 MiB. Search fills
// in Prefix and Stuck.
func (h *History) direct(m *Meter) Result {
	return h.withSharedCells().DirectWithin(m, MaxWidth, false)
}

// DirectWithin gives up the narrow search at a certain width. If traced, the result has an order.
func (h *History) DirectWithin(m *Meter, widest int, traced bool) Result {
	d := NewDirect(h, m, 1, traced)
	d.Widest = widest
	r := d.Search()
	if r.Verdict == mc.Violated && d.cut {
		// The way to the end may be among those that were left out.
		r = NewDirect(h, m, 0, traced).Search()
	}
	return r
}

// ExplainSteps bounds the search for the order that led to a violation.
const ExplainSteps = 1_000_000

// withOrder adds to a violation the longest order that led to it.
func (h *History) withOrder(r Result) Result {
	again := NewDirect(h, h.meter(ExplainSteps), 0, true).Search()
	if again.Verdict == mc.Holds {
		return Result{Reason: "internal error: a history that was rejected has a linearization",
			Steps: r.Steps, Stuck: -1}
	}
	r.Prefix, r.Stuck, r.State = again.Prefix, again.Stuck, again.State
	return r
}

// Direct is the state of the direct checker on one part.
type Direct struct {
	h        *History
	meter    *Meter
	reason   string        // Why it gave up; empty while it did not.
	kinds    [][]int32     // By kind of open operation: those called so far, in order.
	kindOf   []int32       // By operation: its kind if it is open, else its bit.
	expected []Instruction // What open operations expect.
	live     []int32       // Operations that are running and will return, in order of call.
	twin     []int32       // By live operation: the one like it that goes before it, or -1.
	now      rowSet        // The configurations at this moment.
	next     rowSet        // The configurations after the return at hand.
	narrowing
	scratch []int64
	states  *numbering

	sought []Instruction // The program of an operation that is not among the others.
	found  bool          // The sought operation would have a place among them.
}

// NewDirect returns a direct checker that keeps width configurations after each return, or all if
// width is 0. If traced, it also keeps their order.
func NewDirect(h *History, m *Meter, width int, traced bool) *Direct {
	d := &Direct{
		h: h, meter: m, narrowing: narrowing{width: width}, kindOf: make([]int32, len(h.Ops)),
		twin: make([]int32, len(h.Ops)), states: newNumbering(h.User),
	}
	counts, reads, others := d.number()
	row := counts + reads + others + len(h.Opening)
	for _, set := range []*rowSet{&d.now, &d.next, &d.best} {
		*set = newRowSet(row, counts, reads, traced)
	}
	d.scratch = make([]int64, row)
	copy(d.cells(d.scratch), h.Opening)
	d.now.add(d.scratch, nil)
	d.first, d.back = slices.Clone(d.scratch), 1
	return d
}

// Search goes through the history once.
func (d *Direct) Search() Result {
	for at := 0; at < len(d.h.Moments); at++ {
		m := d.h.Moments[at]
		switch {
		case d.h.Ops[m.Op].Open:
			k := d.kindOf[m.Op]
			d.kinds[k] = append(d.kinds[k], m.Op)
			continue
		case !m.IsReturn:
			d.call(m.Op)
			continue
		}
		d.takeEffect(m.Op)
		if d.reason != "" {
			return Result{Reason: d.reason, Stuck: -1}
		}
		if d.next.size == 0 {
			if back, ok := d.widen(at); ok {
				at = back
				continue
			}
			r := Result{Verdict: mc.Violated, Stuck: -1}
			if d.now.traced {
				d.explain(&r, m.Op)
			}
			return r
		}
		d.narrow()
		d.leave(m.Op)
		d.now, d.next = d.next, d.now
		d.remember(at)
	}
	r := Result{Verdict: mc.Holds, Stuck: -1}
	if d.now.traced {
		r.Prefix, _ = d.longestOrder()
	}
	return r
}

// number gives each kind of open operation a count. Operations of one kind have the same program,
// so they need not be told apart. Each other operation gets a bit, which is free again when the
// operation has returned. It returns how many counts there are, and how many words of bits for
// reads, which come first, and for others.
func (d *Direct) number() (counts, reads, others int) {
	var kinds map[string]int32
	var free [2][]int32 // Bits of reads, and of others.
	var bits [2]int
	for _, m := range d.h.Moments {
		o := &d.h.Ops[m.Op]
		class := 1
		if o.IsRead() {
			class = 0
		}
		switch {
		case o.Open:
			key := string(appendProgram(nil, o.Program))
			k, known := kinds[key]
			if !known {
				if kinds == nil {
					kinds = map[string]int32{}
				}
				k = int32(len(kinds))
				kinds[key] = k
				d.expect(o.Program)
			}
			d.kindOf[m.Op] = k
		case m.IsReturn:
			free[class] = append(free[class], d.kindOf[m.Op])
		case len(free[class]) > 0:
			last := len(free[class]) - 1
			d.kindOf[m.Op] = free[class][last]
			free[class] = free[class][:last]
		default:
			d.kindOf[m.Op] = int32(bits[class])
			bits[class]++
		}
	}
	d.kinds = make([][]int32, len(kinds))
	reads, others = (bits[0]+63)/64, (bits[1]+63)/64
	for i := range d.h.Ops {
		if o := &d.h.Ops[i]; !o.Open && !o.IsRead() {
			d.kindOf[i] += int32(64 * reads)
		}
	}
	return len(kinds), reads, others
}

// call makes op a live operation, and orders it by return among those of the same program.
func (d *Direct) call(op int32) {
	ops := d.h.Ops
	d.twin[op] = -1
	after := int32(-1)
	for _, other := range d.live {
		switch {
		case !slices.Equal(ops[other].Program, ops[op].Program):
		case ops[other].Return > ops[op].Return:
			if after < 0 || ops[other].Return < ops[after].Return {
				after = other
			}
		case d.twin[op] < 0 || ops[other].Return >= ops[d.twin[op]].Return:
			d.twin[op] = other
		}
	}
	if after >= 0 {
		d.twin[after] = op
	}
	d.live = append(d.live, op)
}

// leave ends op, which has taken effect everywhere.
func (d *Direct) leave(op int32) {
	d.live = slices.DeleteFunc(d.live, func(other int32) bool {
		if d.twin[other] == op {
			d.twin[other] = -1
		}
		return other == op
	})
}

// expect notes what an open operation expects.
func (d *Direct) expect(program []Instruction) {
	for _, in := range program {
		if in.Code == Expect {
			d.expected = append(d.expected, in)
		}
	}
}

// takeEffect lets target take effect in every configuration of now, and puts the results into next.
// Other operations may take effect before it. The configurations between are appended to now.
func (d *Direct) takeEffect(target int32) {
	d.next.reset()
	word, bit := d.bit(target)
	for i := 0; i < d.now.size; i++ {
		if d.now.row(i)[word]&bit != 0 {
			copy(d.scratch, d.now.row(i))
			d.scratch[word] &^= bit
			d.charge(1 + d.next.add(d.scratch, d.now.order(i)))
		} else {
			d.expand(i, target)
		}
		if !d.meter.goesOn() {
			d.reason = outOfSteps
			return
		}
		// A narrow search looks at a few times as many as it keeps, and chooses.
		if d.width > 0 && (d.next.size >= 4*d.width || d.now.size > 32*d.width) {
			d.cut = true
			return
		}
		if len(d.now.rows)+len(d.next.rows) > maxWords {
			d.reason = outOfSpace
			return
		}
	}
}

// expand lets target, and every other operation that can, take effect in the i-th configuration.
func (d *Direct) expand(i int, target int32) {
	copy(d.scratch, d.now.row(i))
	if order, more := d.absorb(d.now.order(i)); more {
		d.charge(d.now.add(d.scratch, order)) // A read was called since then. Expanded in its turn.
		return
	}
	if order, ok := d.take(i, target); ok {
		word, bit := d.bit(target)
		d.scratch[word] &^= bit // Free for the next operation that is called.
		d.charge(d.next.add(d.scratch, order))
	}
	for _, op := range d.live {
		word, bit := d.bit(op)
		if op == target || d.now.row(i)[word]&bit != 0 || d.waits(i, op) {
			continue
		}
		if order, ok := d.take(i, op); ok {
			d.charge(d.now.add(d.scratch, order))
		}
	}
	for k, called := range d.kinds {
		used := d.now.row(i)[k]
		if used == int64(len(called)) || !d.wanted(i, k) {
			continue
		}
		if order, ok := d.take(i, called[used]); ok {
			d.charge(d.now.add(d.scratch, order))
		}
	}
}

// wanted reports whether the k-th kind of open operation has to be tried in the i-th configuration:
// no running operation does the same, and if all it does is to write one cell, there is an
// operation to see it. A Differ that still waits is one: any other value lets it take effect.
func (d *Direct) wanted(i, k int) bool {
	program := d.h.Ops[d.kinds[k][0]].Program
	seen := Expect.On(program[0].Cell, program[0].Arg)
	needed := len(program) > 1 || program[0].Code != Assign || slices.Contains(d.expected, seen)
	for _, op := range d.live {
		if word, bit := d.bit(op); d.now.row(i)[word]&bit == 0 {
			other := d.h.Ops[op].Program
			if slices.Equal(other, program) {
				return false
			}
			needed = needed || slices.Contains(other, seen) || other[0].Code == Differ
		}
	}
	return needed
}

// waits reports whether an operation like op goes before it and has not taken effect yet.
func (d *Direct) waits(i int, op int32) bool {
	if d.twin[op] < 0 {
		return false
	}
	word, bit := d.bit(d.twin[op])
	return d.now.row(i)[word]&bit == 0
}

// take makes scratch the i-th configuration after op took effect, and then every read that fits.
// It reports whether op can take effect there and something can follow.
func (d *Direct) take(i int, op int32) (order *placed, ok bool) {
	d.charge(1)
	copy(d.scratch, d.now.row(i))
	o := &d.h.Ops[op]
	if !apply(d.states, d.cells(d.scratch), o.Program) {
		return nil, false
	}
	d.seek(d.scratch)
	if o.Open {
		d.scratch[d.kindOf[op]]++
	} else {
		word, bit := d.bit(op)
		d.scratch[word] |= bit
	}
	order, _ = d.absorb(d.place(d.now.order(i), op))
	return order, true
}

// seek finds out whether the operation sought could take effect now.
func (d *Direct) seek(row []int64) {
	if d.sought != nil && !d.found {
		d.found = apply(d.states, slices.Clone(d.cells(row)), d.sought)
	}
}

// absorb lets every live read that fits the cells of scratch take effect. It returns the order
// with them, and whether there were any.
func (d *Direct) absorb(order *placed) (*placed, bool) {
	more := false
	cells := d.cells(d.scratch)
	for _, op := range d.live {
		if !fits(cells, d.h.Ops[op].Program) {
			continue
		}
		if word, bit := d.bit(op); d.scratch[word]&bit == 0 {
			d.scratch[word] |= bit
			order = d.place(order, op)
			more = true
		}
	}
	return order, more
}

// cells returns the cells of a configuration.
func (d *Direct) cells(row []int64) []int64 { return row[len(row)-len(d.h.Opening):] }

// bit returns where a configuration tells whether op has taken effect.
func (d *Direct) bit(op int32) (word int, bit int64) {
	b := d.kindOf[op]
	return d.now.counts + int(b/64), 1 << (b % 64)
}

func (d *Direct) charge(steps int) { d.meter.left -= steps }

// place returns order with op after it.
func (d *Direct) place(order *placed, op int32) *placed {
	if !d.now.traced {
		return nil
	}
	length := int32(1)
	if order != nil {
		length += order.length
	}
	return &placed{before: order, op: op, length: length}
}

// longestOrder returns the longest order among the configurations that were reached, and the number
// of the one at its end.
func (d *Direct) longestOrder() (ids []int, at int) {
	var longest *placed
	for i := range d.now.size {
		if p := d.now.order(i); p != nil && (longest == nil || p.length > longest.length) {
			longest, at = p, i
		}
	}
	for p := longest; p != nil; p = p.before {
		ids = append(ids, d.h.Ops[p.op].ID)
	}
	slices.Reverse(ids)
	return ids, at
}

// describeCell tells what a cell holds; states are those of a porcupine.Model.
func (h *History) describeCell(c int, v int64, states *numbering) string {
	switch {
	case h.User != nil:
		return h.User.Model.DescribeState(states.states[v])
	case h.From == nil:
		return ""
	default:
		return h.From.DescribeCell(h.CellInFile(int32(c)), v)
	}
}

// explain fills in the longest order of a violation, and what the stuck operation found after it:
// the contents of the cells that it looks at.
func (d *Direct) explain(r *Result, stuck int32) {
	r.Stuck = d.h.Ops[stuck].ID
	order, at := d.longestOrder()
	r.Prefix = order
	cells := d.cells(d.now.row(at))
	var held []string
	for _, in := range d.h.Ops[stuck].Program {
		text := d.h.describeCell(int(in.Cell), cells[in.Cell], d.states)
		if !slices.Contains(held, text) {
			held = append(held, text)
		}
	}
	r.State = events.Clip(strings.Join(held, " "), events.LongText)
}
