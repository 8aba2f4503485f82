package workloads

import (
	"fmt"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/mc"
)

// delivery checks that every acknowledged value eventually appears in a grow-only set. Gossip takes
// time, so only final reads count: those that are marked, and the one that began last. Each must
// contain every value that was known before it began. A value is known once its add is
// acknowledged, or a read returns it.
//
// Jepsen checks only the read that began last. It therefore misses a node that never receives a
// value, if another node is read last.
type delivery struct {
	values values
	of     []deliveryState // By value.
	last   read
	lacks  findings // Why a final read is wrong.
	early  []missingValue
}

// A missingValue is absent from a final read, although an earlier read returned it while its add
// was pending. If the add later fails, the absence is allowed.
type missingValue struct {
	value int
	read  read
}

// A deliveryState is what is known of a value.
type deliveryState struct {
	known    int32 // When it first became known, or 0.
	by       Line  // The line that made it known.
	read     bool  // That line is a read.
	tried    bool  // There is an add that did not fail.
	early    bool  // It is in delivery.early.
	in       int32 // The latest return of a read that has the value.
	line     Line  // The line of that return.
	lastCall int32 // The latest call of a read that has it.
}

// A read is a successful read.
type read struct {
	call, returned int32
	line, ended    Line
}

func readOf(op *Op) read { return read{op.Call, op.Return, op.Line, op.Ended} }

// Add implements Checker.
func (a *delivery) Add(op *Op) error {
	if op.F == "read" {
		return a.read(op)
	}
	value := a.value(op)
	if op.End == events.Fail {
		return nil
	}
	value.tried = true
	if op.End == events.OK {
		value.learn(op, false)
	}
	return nil
}

func (a *delivery) value(op *Op) *deliveryState {
	n, added := a.values.number(op.Input)
	if added {
		a.of = append(a.of, deliveryState{})
	}
	return &a.of[n]
}

// learn records that the value is known.
func (v *deliveryState) learn(op *Op, read bool) {
	if v.known == 0 {
		v.known, v.by, v.read = op.Return, op.Ended, read
	}
}

func (a *delivery) read(op *Op) error {
	if op.End != events.OK {
		return nil
	}
	if isNull(op.Output) { // As in Maelstrom. Go encodes an empty slice as null.
		op.Output = []byte("[]")
	}
	if op.Output[0] != '[' {
		return inputErrorf(op.Ended, "the result of a read must be a list of values")
	}
	for member := range itemsOf(op.Output) {
		n, added := a.values.number(member)
		if added {
			a.of = append(a.of, deliveryState{})
		}
		value := &a.of[n]
		value.learn(op, true)
		value.in, value.line = op.Return, op.Ended
		value.lastCall = max(value.lastCall, op.Call)
	}
	if op.Call > a.last.call {
		a.last = readOf(op)
	}
	if op.Final && len(a.lacks.kinds) == 0 {
		a.missing(readOf(op), func(v *deliveryState) bool { return v.in == op.Return })
	}
	return nil
}

// missing reports the values that were known before a final read began, but are absent from it.
func (a *delivery) missing(r read, has func(*deliveryState) bool) {
	known, lacks, first := 0, 0, 0
	for i := range a.of {
		v := &a.of[i]
		switch {
		case v.known == 0 || v.known > r.call: // The read need not contain it.
		case !v.tried:
			if !v.early && !has(v) {
				v.early = true
				a.early = append(a.early, missingValue{i, r})
			}
		default:
			known++
			if !has(v) {
				if lacks++; lacks == 1 {
					first = i
				}
			}
		}
	}
	if lacks > 0 {
		a.report(missingValue{first, r})
	}
	if lacks > 1 {
		a.lacks.add("This read is missing %d of the %d values that were known before it began.",
			lacks, known)
	}
}

// report describes a missing value, and where it became known.
func (a *delivery) report(l missingValue) {
	v, text := &a.of[l.value], a.values.text(l.value)
	how := "acknowledged"
	if v.read {
		how = "read"
	}
	a.lacks.add("Line %d %s %s before the read of line %d began, but its result on line %d is "+
		"missing it.", v.by,
		how, text, l.read.line, l.read.ended)
	if v.in == 0 {
		a.lacks.add("No read contains %s.", text)
	} else {
		a.lacks.add("The read of line %d contains %s.", v.line, text)
	}
}

// Result implements Checker.
func (a *delivery) Result() Result {
	if a.last.call == 0 {
		return vacuous("no read succeeded, so delivery was not checked")
	}
	for _, l := range a.early {
		if len(a.lacks.kinds) == 0 && a.of[l.value].tried {
			a.report(l)
		}
	}
	if len(a.lacks.kinds) == 0 {
		a.missing(a.last, func(v *deliveryState) bool { return v.lastCall == a.last.call })
	}
	answer := a.lacks.result()
	if answer.Verdict == mc.Violated {
		return answer
	}
	strange, first, acked, arrived := 0, 0, false, false
	for i := range a.of {
		v := &a.of[i]
		acked = acked || v.known > 0 && v.tried
		arrived = arrived || v.tried && v.lastCall == a.last.call
		if !v.tried && v.in > 0 {
			if strange++; strange == 1 {
				first = i
			}
		}
	}
	switch {
	case arrived: // The check is not vacuous.
	case !acked:
		return vacuous("no value was acknowledged, so none had to be delivered")
	default:
		return vacuous("the final read, of line %d, began before any value was acknowledged", a.last.line)
	}
	if strange > 0 {
		answer.Notes = append(answer.Notes, fmt.Sprintf("Reads contain %s that no operation added, "+
			"such as %s on line %d.",
			events.Plural(strange, "value"), a.values.text(first), a.of[first].line))
	}
	return answer
}
