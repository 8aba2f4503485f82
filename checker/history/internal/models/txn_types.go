package models

import (
	"regexp"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// checkTypes returns an error if a read saw a written value in another form, as "2" for 2. That is
// the work of a driver, and no evidence against the store.
func (t *transactions) checkTypes() error {
	if !slices.ContainsFunc(t.all, func(e element) bool { return e.writes == 0 }) {
		return nil
	}
	type meaning struct {
		cell  int32
		value any
	}
	cells := make([]int32, len(t.all))
	for content, n := range t.numberOf {
		cells[n] = content.Cell
	}
	written := map[meaning]int{}
	for n, e := range t.all {
		if e.writes > 0 {
			written[meaning{cells[n], t.meaningOf(e)}] = n
		}
	}
	for n, e := range t.all {
		if w, ok := written[meaning{cells[n], t.meaningOf(e)}]; ok && e.writes == 0 {
			return events.Errorf(0, "key %s was written as %s, and read as %s: convert both to one "+
				"form before you record them", events.Quoted(t.l.Cells[cells[n]]),
				t.l.text(t.all[w].value), t.l.text(e.value))
		}
	}
	return nil
}

var decimalNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?$`)

// meaningOf returns a comparable value that is the same for a number and its text, for a Boolean
// and its bit, and for one instant in all time zones.
func (t *transactions) meaningOf(e element) any {
	text := events.Unquoted([]byte(t.l.text(e.value)))
	switch utc, isDate := events.InUTC(text); {
	case isDate:
		return utc
	case text == "false":
		return integer(0)
	case text == "true":
		return integer(1)
	case decimalNumber.MatchString(text):
		v, _ := t.l.value([]byte(text))
		return v
	default:
		return e.value
	}
}
