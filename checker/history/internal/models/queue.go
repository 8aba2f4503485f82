package models

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// queue reads the operations of queues that are empty at first, one for each key. What goes in
// first comes out first. Values are as in a register.
//
//	enqueue  v     ok: v is in the queue
//	dequeue  null  ok: the value that was taken out, or null if the queue was empty
func (l *Loader) queue(invoke, answer *events.Event) (search.Program, error) {
	if l.notes == nil {
		l.notes = &queued{}
	}
	q, cell := l.notes.(*queued), l.cell(invoke.Key)
	if invoke.F == "enqueue" {
		v, err := l.asked(invoke)
		if err != nil {
			return nil, err
		}
		q.element = append(q.element, q.written(cell, v))
		return l.step(invoke.Key, l.text(v), nil), repeats(invoke, answer)
	}
	if err := noArgument(invoke, answer); err != nil {
		return nil, err
	}
	if answer == nil {
		q.element = append(q.element, none)
		return l.step(invoke.Key, nil, nil), nil
	}
	v, ok := l.value(answer.Value)
	if !ok {
		return nil, events.Errorf(answer.Line, "the result of a dequeue must be the dequeued value, or "+
			"null")
	}
	q.element = append(q.element, none)
	if v != search.Unset {
		q.element[len(q.element)-1] = q.number(cell, v)
	}
	return l.step(invoke.Key, nil, l.text(v)), nil
}

// queued is what the loader keeps of queues for quickQueue.
type queued struct {
	elements
	element []int32 // By step: the element that went in or came out, or none.
}

// none is the element of a dequeue that took nothing, or has no answer.
const none = -1

// A queueState is what a queue holds: items[from:to]. Later states share the items if they can,
// as a long queue would take long to copy.
type queueState struct {
	items    *[]string
	from, to int
	hash     uint64
}

// queueStates is a queue as a porcupine.Model: the input of an enqueue is the value, and that of a
// dequeue is nil, with what came out as output, or nil without an answer.
func queueStates() porcupine.Model {
	held := func(state any) []string {
		s := state.(queueState)
		return (*s.items)[s.from:s.to]
	}
	return porcupine.Model{
		Init: func() any { return queueState{items: &[]string{}} },
		Step: func(state, input, output any) (bool, any) {
			s := state.(queueState)
			value, enqueue := input.(string)
			if enqueue {
				return true, s.enqueue(value)
			}
			if s.from == s.to {
				return output == nil || output == "null", s
			}
			first := (*s.items)[s.from]
			if output != nil && output != first {
				return false, s
			}
			return true, s.dequeue(first)
		},
		Equal: func(a, b any) bool { return slices.Equal(held(a), held(b)) },
		Hash:  func(state any) uint64 { return state.(queueState).hash },
		DescribeState: func(state any) string {
			return "queue " + strings.Join(held(state), " ")
		},
	}
}

// queueBase is the base of the number that hashes a queue, with a digit for each item.
const queueBase = 0x9e3779b97f4a7c15

var queueSeed = maphash.MakeSeed()

func (s queueState) enqueue(item string) queueState {
	if len(*s.items) > s.to { // Another state has put something else there.
		items := slices.Clone((*s.items)[s.from:s.to])
		s.items, s.from, s.to = &items, 0, len(items)
	}
	*s.items = append(*s.items, item)
	s.to++
	s.hash = s.hash*queueBase + maphash.String(queueSeed, item)
	return s
}

func (s queueState) dequeue(first string) queueState {
	digit := maphash.String(queueSeed, first)
	for n, base := s.to-s.from-1, uint64(queueBase); n > 0; n, base = n/2, base*base {
		if n%2 == 1 {
			digit *= base
		}
	}
	s.from++
	s.hash -= digit
	return s
}

// A passage is the way of one value through a queue.
type passage struct {
	enqueue, dequeue *search.Operation
}

// passages are the ways of all values through their queues. If a value is enqueued again, its first
// enqueue belongs to its first dequeue, by the order of their returns, and so on.
type passages struct {
	all  []passage
	of   []int32    // By step: the passage, or none.
	met  [][2]int32 // By element: how often it went in, and how often it came out.
	open bool       // A dequeue has no answer, so it may have taken out any element, or none.
}

func passagesOf(h *search.History, q *queued) *passages {
	w := &passages{
		all: make([]passage, len(q.all)), of: slices.Clone(q.element), met: make([][2]int32, len(q.all)),
	}
	later := map[search.Content]int32{} // By element and number: the passages after the first.
	for i := range h.Ops {
		o := &h.Ops[i]
		step := o.Program[0].Arg
		e := q.element[step]
		if e == none {
			w.open = w.open || o.Open
			continue
		}
		out := 1
		if _, enqueue := h.User.Ops[step].Input.(string); enqueue {
			out = 0
		}
		if n := w.met[e][out]; n > 0 {
			again, known := later[search.Content{Cell: e, Value: int64(n)}]
			if !known {
				again = int32(len(w.all))
				later[search.Content{Cell: e, Value: int64(n)}] = again
				w.all = append(w.all, passage{})
			}
			w.of[step] = again
		}
		w.met[e][out]++
		if p := &w.all[w.of[step]]; out == 1 {
			p.dequeue = o
		} else {
			p.enqueue = o
		}
	}
	return w
}

// giveLost is for elements that must have come out, although no answer has them: a later element
// came out, or the queue was found empty after them. So a dequeue without an answer must have taken
// each of them, before the answer that shows this. giveLost goes through the elements in the order
// of these answers, and gives each to the first dequeue that is left. If none is left, the history
// has no order.
func (w *passages) giveLost(h *search.History) argument {
	type missing struct {
		element int32
		before  *search.Operation // The operation that shows that the element is out.
	}
	all := make([][]missing, len(h.Opening))            // By queue.
	lost := make([][]*search.Operation, len(h.Opening)) // The same, in the order of their calls.
	shown := make([]*search.Operation, len(h.Opening))  // By the operations that were called later.
	for i := len(h.Moments) - 1; i >= 0; i-- {
		m := h.Moments[i]
		o := &h.Ops[m.Op]
		cell, e := o.Program[0].Cell, w.of[o.Program[0].Arg]
		var out *search.Operation
		switch {
		case e == none && !m.IsReturn && o.Open:
			lost[cell] = append(lost[cell], o)
		case e == none && !m.IsReturn:
			out = o
		case e == none:
		case o == w.all[e].enqueue && !m.IsReturn:
			out = w.all[e].dequeue
		case o == w.all[e].enqueue && w.all[e].dequeue == nil && shown[cell] != nil:
			all[cell] = append(all[cell], missing{e, shown[cell]})
		}
		if out != nil && !out.Open && (shown[cell] == nil || out.Return < shown[cell].Return) {
			shown[cell] = out
		}
	}
	for cell, elements := range all {
		slices.Reverse(lost[cell])
		slices.Reverse(elements) // The elements are now in the order of their enqueues.
		slices.SortStableFunc(elements, func(a, b missing) int {
			return cmp.Compare(a.before.Return, b.before.Return) // among equals that order stays
		})
		for i, e := range elements {
			if i == len(lost[cell]) || lost[cell][i].Call >= e.before.Return {
				return argument{
					"This value was never dequeued:", w.all[e.element].enqueue,
					"but this operation shows that it had left the queue, and no indeterminate dequeue remains " +
						"that could have taken it:", e.before,
				}
			}
			w.all[e.element].dequeue = lost[cell][i]
			w.of[lost[cell][i].Program[0].Arg] = e.element
		}
	}
	return nil
}

// quickQueue judges queues into which each value goes at most once. Such a history is linearizable
// unless a value comes out that is not there, or two values come out in the wrong order, or a queue
// is found empty that surely was not (Henzinger, Sezgin and Vafeiadis, CONCUR 2013).
//
// If values go in again, an order for one choice of passages is an order of the history. If that
// choice has none, another one may have.
func quickQueue(h *search.History, _ int) search.Result {
	q := SourceOf(h).notes.(*queued)
	w := passagesOf(h, q)
	repeated := false
	for e, n := range w.met {
		repeated = repeated || n[0] > 1
		if n[0] < n[1] {
			return quickResult(h, surplus(h, q, int32(e), n))
		}
	}
	if w.open && !repeated {
		if why := w.giveLost(h); why != nil {
			return quickResult(h, why)
		}
	}
	why := disorder(h, w, false)
	if why != nil && repeated {
		return search.Result{Stuck: -1, Reason: "a value was enqueued more than once"}
	}
	if why != nil && w.open {
		// Without the elements that never came out, nothing is left for the open operations to do.
		if why = disorder(h, w, true); why == nil {
			return search.Result{Stuck: -1, Reason: "an indeterminate dequeue may have taken any value"}
		}
	}
	return quickResult(h, why)
}

// surplus shows the operations that took out an element more often than it went in, at most
// ShownOps of them.
func surplus(h *search.History, q *queued, e int32, met [2]int32) argument {
	why := argument{fmt.Sprintf("%s was enqueued %s, but dequeued %s:",
		SourceOf(h).text(q.all[e].value),
		events.Counted(int(met[0]), "time"), events.Counted(int(met[1]), "time"))}
	for i := range h.Ops {
		o := &h.Ops[i]
		step := o.Program[0].Arg
		if q.element[step] == e && h.User.Ops[step].Input == nil && len(why) <= ShownOps {
			why = append(why, o)
		}
	}
	return why
}

// A queueSweep is what is known of a queue at one moment.
type queueSweep struct {
	// Of the elements that were surely enqueued, the one whose dequeue is called last.
	latest *passage
	held   int   // How many elements were surely enqueued and are surely not dequeued yet.
	empty  int64 // The last moment at which held was 0.
}

// disorder looks for elements that came out in the wrong order or before they went in, and for a
// dequeue that found nothing although the queue was never empty. With taken, it leaves out the
// elements that did not come out.
func disorder(h *search.History, w *passages, taken bool) argument {
	sweeps := make([]queueSweep, len(h.Opening))
	earlier := make([]*passage, len(w.all)) // By element: latest at the call of its enqueue.
	for _, m := range h.Moments {
		o := &h.Ops[m.Op]
		s, e := &sweeps[o.Program[0].Cell], w.of[o.Program[0].Arg]
		if e == none {
			if m.IsReturn && s.empty < o.Call {
				return argument{"This dequeue found the queue empty, but it was never empty during the " +
					"operation:", o}
			}
			if s.held == 0 {
				s.empty = m.Time
			}
			continue
		}
		p := &w.all[e]
		switch {
		case taken && p.dequeue == nil:
			continue
		case o == p.enqueue && !m.IsReturn:
			earlier[e] = s.latest
		case o == p.enqueue:
			if s.latest == nil || p.out() > s.latest.out() {
				s.latest = p
			}
			if p.out() > m.Time {
				s.held++
			}
		case !m.IsReturn && p.enqueue.End() < m.Time:
			s.held--
		case m.IsReturn && m.Time < p.enqueue.Call:
			return argument{"A value was dequeued:", o, "before it was enqueued:", p.enqueue}
		case m.IsReturn && earlier[e] != nil && earlier[e].out() > m.Time:
			return argument{
				"This value was enqueued first:", earlier[e].enqueue,
				"but this one was dequeued first:", o,
			}
		}
		if s.held == 0 {
			s.empty = m.Time
		}
	}
	return nil
}

// out returns when the dequeue of the element was called: the end of time if it never was.
func (p *passage) out() int64 {
	if p.dequeue == nil {
		return math.MaxInt64
	}
	return p.dequeue.Call
}
