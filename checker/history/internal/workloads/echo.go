package workloads

// echo asks whether each answer repeats its call. The answer is the whole message, as Maelstrom
// stores it, and has the text in its field "echo". A call that failed has no answer.
type echo struct {
	answered int
	wrong    findings
}

// Add implements Judge.
func (e *echo) Add(op *Op) error {
	if op.End != OK {
		return nil
	}
	e.answered++
	if answer := field(op.Output, "echo"); answer == nil {
		e.wrong.add("The response on line %d to the request on line %d has no field \"echo\".", op.Ended,
			op.Line)
	} else if !same(op.Input, answer) {
		e.wrong.add("Line %d sent %s, but line %d echoed %s.", op.Line, shown(op.Input), op.Ended,
			shown(answer))
	}
	return nil
}

// Answer implements Judge.
func (e *echo) Answer() Answer {
	if e.answered == 0 {
		return unknown("no operation succeeded")
	}
	return e.wrong.answer()
}
