package workloads

import (
	"fmt"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/mc"
)

// totalQueue asks whether all that went into a queue came out, in any order. A value must come out
// as often as it was acknowledged, so the run has to empty the queue at its end. What a dequeue
// without an answer took counts as lost. A value that comes out too often is no violation, because
// many queues deliver at least once.
type totalQueue struct {
	values  values
	of      []item // By value.
	shown   bool   // Something was acknowledged or came out.
	crashed Line   // The line of a drain without an answer, and 0 if there is none.
	open    int    // How many dequeues have no answer.
}

// An item is what is known of a value.
type item struct {
	tried, acked, taken int32 // How often.
	in, out             Line  // The lines where it was acknowledged and taken last.
}

func (q *totalQueue) item(n int32, added bool) *item {
	if added {
		q.of = append(q.of, item{})
	}
	return &q.of[n]
}

// Add implements Judge.
func (q *totalQueue) Add(op *Op) error {
	if op.F == "enqueue" {
		i := q.item(q.values.number(op.Input))
		if i.tried++; op.End == OK {
			q.shown = true
			i.acked++
			i.in = op.Ended
		}
		return nil
	}
	switch {
	case op.End == Failed, op.End == OK && isNull(op.Output): // The queue was empty.
	case op.End == OK && op.F == "dequeue":
		q.take(op, op.Output)
	case op.End == OK && op.Output[0] == '[':
		for value := range itemsOf(op.Output) {
			q.take(op, value)
		}
	case op.End == OK:
		return inputErrorf(op.Ended, "the result of a drain must be the list of dequeued values")
	case op.F == "drain":
		q.crashed = op.Line
	default:
		q.open++
	}
	return nil
}

func (q *totalQueue) take(op *Op, value []byte) {
	i := q.item(q.values.number(value))
	i.taken++
	q.shown = true
	i.out = op.Ended
}

// Answer implements Judge.
func (q *totalQueue) Answer() Answer {
	var wrong, lost findings
	missing, twice, again := 0, 0, 0
	for n := range q.of {
		i := &q.of[n]
		switch {
		case i.tried == 0:
			wrong.add("Line %d dequeued %s, which no client enqueued.", i.out, q.values.text(n))
		case i.taken == 0 && i.acked > 0:
			missing++
			lost.add("Line %d enqueued %s, which was never dequeued.", i.in, q.values.text(n))
		case i.taken < i.acked:
			missing += int(i.acked - i.taken)
			lost.add("%s was enqueued %d times, last on line %d, but dequeued fewer times.",
				q.values.text(n), i.acked, i.in)
		case i.taken > i.tried:
			if twice++; twice == 1 {
				again = n
			}
		}
	}
	if q.crashed == 0 {
		wrong.join(&lost)
	}
	answer := wrong.answer()
	switch {
	case answer.Verdict == mc.Violated:
		if q.open > 0 && missing > 0 {
			answer.Why = append(answer.Why, fmt.Sprintf("%s with an indeterminate outcome may have taken "+
				"values, which also count as lost.", events.Counted(q.open, "dequeue")))
		}
		return answer
	case missing > 0:
		return unknown("%s never dequeued, but the drain of line %d is indeterminate and may have "+
			"taken them",
			events.Counted(missing, "value"), q.crashed)
	case !q.shown:
		return unknown("no enqueue was acknowledged, so nothing had to be dequeued")
	}
	if twice > 0 {
		answer.Notes = append(answer.Notes, fmt.Sprintf("Duplicate delivery: %s dequeued more often "+
			"than enqueued, such as %s on line %d.",
			events.Counted(twice, "value"), q.values.text(again), q.of[again].out))
	}
	return answer
}
