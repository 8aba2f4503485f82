package workloads

import "paxoscommit/checker/history/internal/events"

// echo checks that each response repeats its request. The response is the whole message, as
// Maelstrom stores it, with the value in its field "echo". Failed requests are ignored.
type echo struct {
	answered int
	wrong    findings
}

// IsEchoResponse reports whether a value is a message with the field "echo".
func IsEchoResponse(value []byte) bool { return field(value, "echo") != nil }

// Add implements Checker.
func (e *echo) Add(op *Op) error {
	if op.End != events.OK {
		return nil
	}
	e.answered++
	if answer := field(op.Output, "echo"); answer == nil {
		e.wrong.add("The response on line %d to the request on line %d has no field \"echo\".", op.Ended,
			op.Line)
	} else if !same(op.Input, answer) {
		e.wrong.add("Line %d sent %s, but line %d echoed %s.", op.Line, shownBeside(op.Input, answer),
			op.Ended, shownBeside(answer, op.Input))
	}
	return nil
}

// Result implements Checker.
func (e *echo) Result() Result {
	if e.answered == 0 {
		return vacuous("no operation succeeded")
	}
	return e.wrong.result()
}
