package reader

import (
	"encoding/json"
	"sync"

	"paxoscommit/checker/history/internal/events"
)

// These interpretations find the answers of operations in an unused column, by its values and not
// by its name.

// A fill is the set of ways in which completions have filled an unused column. Zero values are
// little evidence, because a Go struct has them in every row.
type fill uint8

const (
	setForRead   fill = 1 << iota // A value other than zero, for a read.
	setForOther                   // The same, for a write or a query.
	trueForTest                   // True, for an operation that isConditional.
	falseForTest                  // False, for such an operation.
	falseForOther
	notBoolean
)

// noteAnswer samples the row r, which completes an operation with the given name.
func (f *File) noteAnswer(r *row, name string, e *events.Event) {
	if e.Type != events.OK {
		return
	}
	f.sawValue = f.sawValue || isRead(name) && !events.IsNull(e.Value)
	f.sawMismatch = f.sawMismatch || name == "cas" && string(e.Value) == "false"
	f.sawLock = f.sawLock || name == "acquire"
	if name == "dequeue" || name == "read" && string(e.Value) != `""` { // The register model has that.
		f.sentinels.observe(e.Value, e.Line)
	}
	for _, c := range r.cells {
		if c.isUnused() && !isBlank(c.value) {
			c.fills |= fillOf(c.value, name)
		}
	}
}

func fillOf(value json.RawMessage, f string) fill {
	switch text := string(value); {
	case text == "true" && isConditional(f):
		return trueForTest
	case text == "false" && isConditional(f):
		return falseForTest
	case text == "false":
		return falseForOther
	case text == "0":
		return notBoolean
	case isRead(f):
		return setForRead
	default:
		return setForOther
	}
}

// answerElsewhere handles an unused column that may hold the answer of each cas or try-lock: it is
// false for one of them, and true for nothing else. A column that is false in every row is about
// something else. In a stream, it also handles a column that may hold the results of reads.
func (f *File) answerElsewhere(c *column) *Ambiguity {
	switch {
	case c.fills&^(falseForOther|notBoolean) == setForRead && !f.sawValue && f.Form != FormRecords:
		return c.rereadAs("result", c.question("is what the reads returned", "result", ""))
	case f.sawMismatch, c.fills != falseForTest && c.fills&^falseForOther != falseForTest|trueForTest:
		return nil
	case f.sawLock:
		return c.rereadAs("ok", c.question("is the answer of a try-lock", "ok", ""))
	default:
		return c.rereadAs("swapped", c.question("is the answer of a cas", "swapped", ""))
	}
}

// resultElsewhere handles an unused column of records that is set only for reads. The column may be
// their result if they all returned null, or if it holds only written values.
func (f *File) resultElsewhere() *Ambiguity {
	written := sync.OnceValue(f.written)
	c := f.columnWhere(func(op *operation, c cell) (counts, fits bool) {
		counts = c.isUnused() && !isBlank(c.value) && (!events.IsZero(c.value) || c.fills&setForRead == 0)
		return counts, counts && isRead(op.invoke.F) && (!f.sawValue || written()[string(c.value)])
	})
	if c == nil {
		return nil
	}
	return mapOps(c.question("is what the reads returned", "result", ""), func(op *operation) {
		value := op.row.in(c)
		notFound := outcomeOfFlag(op.row.get(roleFound)) == denied
		if isRead(op.invoke.F) && op.done.Type == events.OK && json.Valid(value) && !notFound {
			op.done.Value = value
		}
	})
}
