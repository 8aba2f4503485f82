package workloads

import "paxoscommit/checker/history/internal/events"

// uniqueIDs checks that no ID is generated twice. Any value is an ID, including null, and 1 differs
// from "1".
type uniqueIDs struct {
	ids   values
	lines []Line // By ID: where it first appeared.
	wrong findings
}

// Add implements Checker.
func (u *uniqueIDs) Add(op *Op) error {
	if op.End != events.OK {
		return nil
	}
	if op.Output == nil { // The ID may be in an unrecognized field.
		return inputErrorf(op.Ended, "the result of generate must be the ID")
	}
	if id, added := u.ids.number(op.Output); added {
		u.lines = append(u.lines, op.Ended)
	} else {
		u.wrong.add("Line %d and line %d have the same ID: %s.", u.lines[id], op.Ended, shown(op.Output))
	}
	return nil
}

// Result implements Checker.
func (u *uniqueIDs) Result() Result {
	if len(u.lines) == 0 {
		return vacuous("no ID was generated")
	}
	return u.wrong.result()
}
