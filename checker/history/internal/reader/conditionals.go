package reader

import (
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// conditionals detects a file that may omit every answer of a cas or a try-lock: if false is
// omitted and none succeeds, the log looks like one in which all succeed.
type conditionals struct {
	f        string
	presumed int  // How many count as successful without an answer.
	answered bool // Some have an answer.
}

// note adds the completion e of an operation f.
func (u *conditionals) note(r *row, f string, e *events.Event) {
	if !isConditional(f) || u.answered || e.Type == events.Info {
		return
	}
	u.answered = e.Type == events.Fail || string(e.Value) == "true" || string(e.Value) == "false" ||
		(r.isCertain(e.Type) && r.get(roleStatus) == nil) || // The type of the event is the answer.
		slices.ContainsFunc(r.cells, func(c cell) bool { return c.answers(f) && c.confirms[f] })
	u.f = f
	u.presumed++
}

// Caveats names what may have caused a violation, but cannot be decided from the file.
func (f *File) Caveats() []string {
	u := f.conditionals
	if u.answered || u.presumed == 0 {
		return nil
	}
	return []string{fmt.Sprintf("No %s has an answer, so %d counted as successful. "+
		"If the log omits false, give each that failed the status %q.", u.f, u.presumed,
		outcomeAdvice[negativeAnswer(u.f)].meaning)}
}
