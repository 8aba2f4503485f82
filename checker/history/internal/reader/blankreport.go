package reader

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// blankUse is how the blanks of a column were interpreted.
type blankUse struct {
	confirms    map[string]bool // By operation: the column reports a success.
	blankAnswer mode            // What --map has stated about a blank result of a cas or a try-lock.
	readings    []*reading

	// unmappable has the meanings that --map cannot give to a blank status, because it would also
	// give them to rows in which they are wrong.
	unmappable mode
}

// A reading counts the gaps of one kind of operation that have the same meanings.
type reading struct {
	gap
	f           string
	line, count int
	silent      []int // The first lines that also lack a result.
}

const (
	maxReadings = 100  // Of a column. Each row may name another operation.
	maxSilent   = 1000 // See reading.silent.
)

// record counts a gap, unless the user has stated its meaning, or the row has no end.
func (c *completion) record(g gap) {
	pending := c.get(roleStart) != nil && isBlank(c.get(roleEnd)) && isBlank(c.get(roleDuration))
	if pending || (g.part == answerPart && g.blankAnswer != 0) {
		return
	}
	if g.part == statusPart && (negativeAnswer(c.f) == 0 || !events.IsZero(c.content(c.f).value)) {
		g.unmappable |= blankAsNo
	}
	r := g.reading(c.f, c.line)
	r.count++
	if (isRead(c.f) || isQuery(c.f)) && c.content(c.f).column == nil && len(r.silent) < maxSilent {
		r.silent = append(r.silent, c.line)
	}
}

// reading returns the reading that a gap belongs to, and adds it if it is new.
func (g gap) reading(f string, line int) *reading {
	for _, r := range g.readings {
		if r.f == f && r.part == g.part && r.taken == g.taken && r.others == g.others {
			return r
		}
	}
	g.value = slices.Clone(g.value)
	r := &reading{gap: g, f: f, line: line}
	if len(g.readings) < maxReadings {
		g.readings = append(g.readings, r)
	}
	return r
}

// reopen questions the blanks of a stream that were decoded before the evidence about them came.
// Mutant history-late-evidence-ignored removes this.
func (c *column) reopen(p part, f string, line int) {
	g := gap{cell{column: c}, p, blankAsYes, blankAsLost}
	if isConditional(f) {
		g.others |= blankAsNo
	}
	g.reading(f, line)
}

// noteBystanders records the columns besides status that a row with the outcome o leaves blank.
func (c *completion) noteBystanders(status *column, o outcome) {
	for _, col := range c.confirming {
		if col != status && isBlank(c.in(col)) {
			col.unmappable |= blankAsNo
			if o != indeterminate {
				col.unmappable |= blankAsLost
			}
		}
	}
}

// outcomeFor returns the outcome that a meaning has for the operations of the reading.
func (r *reading) outcomeFor(m mode) outcome {
	switch m {
	case blankAsYes:
		return succeeded
	case blankAsNo:
		return negativeAnswer(r.f)
	default:
		return indeterminate
	}
}

// remedy says how to give the blanks a meaning: with flags, or else with an edit.
func (r *reading) remedy(m mode) string {
	word := outcomeAdvice[r.outcomeFor(m)].meaning
	isOnlyCASAnswer := r.role == roleOK && !r.explicit && r.answers("cas") &&
		(r.confirms != nil || r.deniesCAS)
	isStatus := r.part == statusPart && (r.role.isOutcome() || r.isStatus)
	changesOthers := r.unmappable&m != 0 ||
		(m == blankAsYes && !r.excludesYes() && slices.ContainsFunc(r.readings, (*reading).excludesYes))
	switch {
	case r.part == valuePart && m == blankAsNo:
		return "pass " + r.meaning(nil, "null")
	case r.part == answerPart && m != blankAsLost:
		return r.answerRemedy(fmt.Sprint(m == blankAsYes))
	case m == blankAsYes && isOnlyCASAnswer:
		return "pass " + r.as("swapped")
	case !isStatus, changesOthers:
		return fmt.Sprintf("give each the status %q", word)
	case m == blankAsNo && slices.ContainsFunc(r.readings, (*reading).isRead):
		return "pass " + r.meaning(r.value, "not-found") // A mismatch would leave the reads unchecked.
	default:
		return "pass " + r.meaning(r.value, word)
	}
}

// answerRemedy says how to give the blanks an answer, without changing other operations.
func (r *reading) answerRemedy(answer string) string {
	switch {
	case !r.role.isOutcome():
		return "pass " + r.meaning(nil, answer)
	case r.role == roleSwapped:
		return "pass " + r.meaning(r.value, answer)
	case r.f == "cas" && !r.explicit:
		return "pass " + r.as("swapped") + " " + r.meaning(r.value, answer)
	case !r.explicit:
		return "pass " + r.as("result") + " " + r.meaning(nil, answer)
	default:
		return "write " + answer + " there"
	}
}

// omittedZero follows the advice to read an absent value as null, which Go's omitempty can defeat.
const omittedZero = `; if the log omits 0, "" or false, log those values first`

// caution returns what must follow a remedy for the blanks, or "".
func (r *reading) caution() string {
	if r.part == valuePart {
		return omittedZero
	}
	return ""
}

func (r *reading) excludesYes() bool { return (r.taken|r.others)&blankAsYes == 0 }

func (r *reading) isRead() bool { return isRead(r.f) }

// question asks whether the blanks have the meaning m.
func (r *reading) question(m mode) string {
	subject := fmt.Sprintf("each %s with an empty %v", clip(r.f), r.column)
	if !isBlank(r.value) {
		subject = fmt.Sprintf("%s in %v means that the %s", clip(r.value), r.column, clip(r.f))
	}
	return fmt.Sprintf("whether %s %s: %s if so, or else %s%s", subject,
		outcomeAdvice[r.outcomeFor(m)].effect, r.remedy(m), r.remedy(r.taken), r.caution())
}

// open returns an eligible reading of a column that may also have the meaning m, or nil. A cas
// comes first, because the remedy for other operations may be wrong for it.
func (c *column) open(m mode, eligible func(*reading) bool) *reading {
	isOpen := func(r *reading) bool { return r.others&m != 0 && eligible(r) }
	return cmp.Or(
		firstOf(c.readings, func(r *reading) bool { return isOpen(r) && isConditional(r.f) }),
		firstOf(c.readings, isOpen))
}

// blanksAs returns the interpretation in which the blanks of a column mean m, or nil if it cannot
// challenge the verdict. A column that is only in a header, or that holds the results of reads, is
// too little evidence to doubt a pass in which every cas succeeds.
func (c *column) blanksAs(m mode, violated bool) *Ambiguity {
	r := c.open(m, func(r *reading) bool {
		responded := (r.taken|r.others)&blankAsLost == 0
		if violated {
			return responded
		}
		return !responded || r.confirms[r.f] || (r.value != nil && r.role.isOutcome())
	})
	if r == nil {
		return nil
	}
	return c.rereadWith(m, r.question(m))
}

// blanksAsLost returns the interpretation in which no response came wherever a blank can mean that,
// or nil if none can.
func (f *File) blanksAsLost() *Ambiguity {
	var first *reading
	var all *override
	for _, c := range f.schema.columns {
		if r := c.open(blankAsLost, func(*reading) bool { return true }); r != nil {
			first = cmp.Or(first, r)
			all = &override{c, blankAsLost, all}
		}
	}
	if first == nil {
		return nil
	}
	remedies := first.remedy(blankAsYes) + " if such operations succeeded"
	if isConditional(first.f) {
		remedies += fmt.Sprintf(", %s if each %s", first.remedy(blankAsNo),
			outcomeAdvice[negativeAnswer(first.f)].effect)
	}
	question := fmt.Sprintf("whether line %d got a response, as it has no %v: %s, or else %s",
		first.line, first.column, remedies, first.remedy(blankAsLost))
	if f.Form == FormRecords {
		return indeterminateIf(question, func(op *operation) bool { return op.row.mayBeLost })
	}
	return &Ambiguity{Question: question, options: Options{override: all}}
}

// withBlankAdvice adds the remedy to an error about a line that has neither a status nor a result.
func (f *File) withBlankAdvice(err error) error {
	var wrong *events.InputError
	if !errors.As(err, &wrong) || events.OutOfOrder(err) {
		return err
	}
	for _, c := range f.schema.columns {
		for _, r := range c.readings {
			if r.others&blankAsLost != 0 && slices.Contains(r.silent, wrong.Line) {
				return events.Errorf(wrong.Line, "%s; if operations without %v got no response, %s",
					wrong.Msg, c, r.remedy(blankAsLost))
			}
		}
	}
	return err
}

// OmittedNullAdvice returns the end of the error for a read without a value.
func (f *File) OmittedNullAdvice() string {
	if f == nil {
		return ""
	}
	c := f.schema.find(roleResult)
	if c == nil || c.isStatus {
		c = f.schema.find(roleValue)
	}
	if c == nil || c.parent.role == roleInput {
		return ""
	}
	return "; if the log omits null, pass " + c.meaning(nil, "null") + omittedZero
}

// blankNotes names each meaning that was given to the blanks of a column, and how to change it.
func (c *column) blankNotes() (notes []string) {
	for _, taken := range [...]mode{blankAsLost, blankAsNo, blankAsYes} {
		var first *reading
		var reads, others int
		for _, r := range c.readings {
			if r.taken != taken || r.count == 0 {
				continue
			}
			first = cmp.Or(first, r)
			if r.f == "read" {
				reads += r.count
			} else {
				others += r.count
			}
		}
		if first != nil {
			notes = append(notes, first.note(reads, others))
		}
	}
	return notes
}

// note describes the reading, which stands for the given numbers of reads and other operations.
func (r *reading) note(reads, others int) string {
	count := events.Plural(reads, "read")
	if reads == 0 {
		count = events.Plural(others, "operation")
	} else if others > 0 {
		count += " and " + events.Plural(others, "other operation")
	}
	taken, other := "unanswered", blankAsYes
	switch {
	case r.taken == blankAsNo:
		taken = "answered with false"
	case r.taken == blankAsYes && r.part == answerPart:
		taken, other = "successful", blankAsNo
	case r.taken == blankAsYes:
		taken, other = "successful", blankAsLost
	case r.part != statusPart, r.unmappable&blankAsNo == 0:
		other = blankAsNo
	}
	return fmt.Sprintf("Took %s with a blank %v as %s: %s if each %s%s.", count, r.column, taken,
		r.remedy(other), outcomeAdvice[r.outcomeFor(other)].effect, r.caution())
}
