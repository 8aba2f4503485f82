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
	presumed int     // How many count as successful without an answer.
	answered bool    // Some have an answer.
	unused   *column // A return code that may hold the answers, or nil.
}

// note adds the completion e of an operation f.
func (u *conditionals) note(r *row, f string, e *events.Event) {
	if !isConditional(f) || u.answered || e.Type == events.Info {
		return
	}
	if r.mayBeLost && string(e.Value) == "false" { // A Go struct has false after a timeout too.
		return
	}
	u.answered = e.Type == events.Fail || isBoolean(e.Value) || r.valueAnswers || r.typeAnswers() ||
		slices.ContainsFunc(r.cells, func(c cell) bool { return c.answers(f) && c.confirms[f] })
	u.f = f
	u.presumed++
	if u.unused == nil {
		u.unused = firstOf(r.cells, cell.mayReturnTrue).column
	}
}

// typeAnswers reports whether an event has the type ok and no status. In a canonical history, that
// is the answer yes.
func (r *row) typeAnswers() bool { return r.isCertain(events.OK) && r.get(roleStatus) == nil }

// caveat returns the note for a file in which none has an answer, or "".
func (u *conditionals) caveat() string {
	if u.answered || u.presumed == 0 {
		return ""
	}
	text := fmt.Sprintf("No %s has an answer, so %d counted as successful. ", u.f, u.presumed)
	if c := u.unused; c != nil {
		text += fmt.Sprintf("Pass %s if %v is the answer. ", c.as(answerRoleOf(u.f)), c)
	}
	return text + fmt.Sprintf("If the log omits false, give each that failed the status %q.",
		outcomeAdvice[negativeAnswer(u.f)].meaning)
}
