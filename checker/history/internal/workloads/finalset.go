package workloads

import (
	"fmt"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/mc"
)

// finalSet checks the read of a set that ended last, like Jepsen's set checker. It must contain
// every value that was acknowledged before it began, and none that no client added.
type finalSet struct {
	values values
	of     []element // By value.
	last   read
	null   Line // The line of a read that ended after last, and returned null.
}

// An element is what is known of a value.
type element struct {
	acked int32 // When its add was first acknowledged; 0 if it was not.
	line  Line  // The line of that acknowledgment.
	in    int32 // The return of the latest read that has the value.
	tried bool  // There is an add, though it may have failed.
}

func (s *finalSet) element(n int32, added bool) *element {
	if added {
		s.of = append(s.of, element{})
	}
	return &s.of[n]
}

// Add implements Checker.
func (s *finalSet) Add(op *Op) error {
	switch {
	case op.F == "add":
		e := s.element(s.values.number(op.Input))
		e.tried = true
		if op.End == events.OK && e.acked == 0 {
			e.acked, e.line = op.Return, op.Ended
		}
	case op.End != events.OK: // An unsuccessful read shows nothing.
	case isNull(op.Output):
		s.null = op.Ended
	case op.Output[0] != '[':
		return inputErrorf(op.Ended, "the result of a read must be a list of values")
	default:
		s.last, s.null = readOf(op), 0
		for member := range itemsOf(op.Output) {
			s.element(s.values.number(member)).in = op.Return
		}
	}
	return nil
}

// nullFinalRead is the reason for a final read that may be an empty set, or no answer.
const nullFinalRead = "the final read returned nil on line %d: log [] if the set was empty, or " +
	"the type fail if the read failed"

// Result implements Checker.
func (s *finalSet) Result() Result {
	if s.null != 0 {
		return unknown(nullFinalRead, s.null)
	}
	if s.last.call == 0 {
		return vacuous("no read succeeded")
	}
	var wrong findings
	shown, later := false, 0 // shown: the check is not vacuous.
	for i := range s.of {
		e := &s.of[i]
		has := e.in == s.last.returned
		shown = shown || has
		switch {
		case has && !e.tried:
			wrong.add("The final read, of line %d, contains %s, which no client added.", s.last.ended,
				s.values.text(i))
		case e.acked == 0: // An unacknowledged value may be present or absent.
		case e.acked > s.last.call:
			later++
		default:
			shown = true
			if !has {
				wrong.add("Line %d acknowledged %s before the final read began on line %d, but its result on "+
					"line %d is missing it.", e.line, s.values.text(i), s.last.line, s.last.ended)
			}
		}
	}
	answer := wrong.result()
	if answer.Verdict == mc.Holds && !shown {
		return vacuous("no value was acknowledged before the final read began on line %d", s.last.line)
	}
	if later > 0 {
		answer.Notes = append(answer.Notes, fmt.Sprintf("Not checked: %s acknowledged after the final "+
			"read began.", events.Plural(later, "value")))
	}
	return answer
}
