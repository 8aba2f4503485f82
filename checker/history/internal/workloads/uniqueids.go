package workloads

// uniqueIDs asks whether each id is new. Any value is an id, null too, and the number 1 is not the
// text "1".
type uniqueIDs struct {
	ids   values
	lines []Line // By id: where it was given first.
	wrong findings
}

// Add implements Judge.
func (u *uniqueIDs) Add(op *Op) error {
	if op.End != OK {
		return nil
	}
	if op.Output == nil { // Its id may stand in another field.
		return inputErrorf(op.Ended, "the result of generate must be the ID")
	}
	if id, added := u.ids.number(op.Output); added {
		u.lines = append(u.lines, op.Ended)
	} else {
		u.wrong.add("Line %d and line %d have the same ID: %s.", u.lines[id], op.Ended, shown(op.Output))
	}
	return nil
}

// Answer implements Judge.
func (u *uniqueIDs) Answer() Answer {
	if len(u.lines) == 0 {
		return unknown("no ID was generated")
	}
	return u.wrong.answer()
}
