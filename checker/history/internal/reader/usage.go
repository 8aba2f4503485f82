package reader

import (
	"fmt"
	"maps"
	"slices"
)

// usage summarizes how the rows so far have used a column. It raises ambiguities, and affects an
// outcome only under an override.
type usage struct {
	onWrites         bool // The column holds the outcome of a write.
	overrules        bool // It makes an event of type ok or fail indeterminate.
	affirms, ignored bool // Beside found, it is true (affirms) or false (ignored) for a read or write.
	erases           bool // It reports that a read with a value found nothing.

	deniesRead, deniesWrite, deniesCAS bool // It is false for such an operation.

	lost       int    // How many operations it has made indeterminate.
	lostWrites int    // How many of them are writes that got a response.
	sample     string // The first value that made an operation indeterminate.

	writeErrors map[string]bool // The first values with which it made a write indeterminate.
	confirms    map[string]bool // By operation: it reports a success (true), or is blank (false).
	unclear     *Ambiguity      // The interpretation with the definiteOutcome of its cells.
	suspect     *Ambiguity      // In a stream, the one in which its suggestions of failure are right.
}

// maxWriteErrors bounds usage.writeErrors, because each error text may be different.
const maxWriteErrors = 1000

// noteUnchecked records that a cell's outcome o leaves the operation f indeterminate or aborted. It
// returns o, or under asDefinite its definite outcome.
func (r *row) noteUnchecked(c cell, f string, o outcome) outcome {
	if c.role == roleOK && outcomeAs(roleError, r.get(roleError), f) > blank { // That explains it.
		return o
	}
	if (f == "write" || f == "enqueue") && len(c.writeErrors) < maxWriteErrors {
		if c.writeErrors == nil {
			c.writeErrors = map[string]bool{}
		}
		c.writeErrors[string(c.value)] = true
	}
	return c.noteDefinite(f, o, c.definiteOutcome(f))
}

// noteDefinite records that a cell with the outcome o may instead denote the outcome definite,
// unless that is 0. It returns the one that the mode of the column selects.
func (c cell) noteDefinite(f string, o, definite outcome) outcome {
	if definite != 0 && c.mode&asDefinite != 0 {
		return definite
	} else if definite != 0 && c.unclear == nil {
		c.unclear = c.rereadWith(asDefinite, fmt.Sprintf(
			"whether %s in %v means that the %s %s: pass %s if so, or else %s", clip(c.value), c.column,
			clip(f), definiteAdvice[definite].effect, c.meaning(c.value, definiteAdvice[definite].meaning),
			c.meaning(c.value, "timeout")))
	}
	return o
}

// noteLost records that a cell has made an operation indeterminate. isLostWrite is set for a write
// that got a response.
func (c cell) noteLost(isLostWrite bool) {
	if c.lost++; c.lost == 1 {
		c.sample = clip(c.value)
	}
	if isLostWrite {
		c.lostWrites++
	}
}

var definiteAdvice = [...]struct{ effect, meaning string }{
	succeeded: {"succeeded", "ok"},
	notFound:  {"found nothing", "not-found"},
	mismatch:  {"failed its comparison", "mismatch"},
	failed:    {"did nothing", "fail"},
}

// noteStatus records the outcome o in a status cell of a record, and reports whether the status is
// missing. Under blankAsOK, a blank is a success if the column confirms no such operation.
func (c cell) noteStatus(f string, o outcome) (missing bool) {
	if c.confirms == nil {
		c.confirms = map[string]bool{}
	}
	if f != "cas" && o <= succeeded && !c.confirms[f] {
		c.confirms[f] = o == succeeded
		return o == blank && c.mode&blankAsOK == 0
	}
	return o == blank
}

// blankStatus handles a status column that confirms no operation of some kind, such as an "ok"
// that only a cas fills. If those operations stayed indeterminate, nothing would check them.
func (c *column) blankStatus() *Ambiguity {
	for _, f := range slices.Sorted(maps.Keys(c.confirms)) {
		if c.confirms[f] {
			continue
		}
		ifSo := `write "ok" there`
		if c.role == roleOK && !slices.Contains(slices.Collect(maps.Values(c.confirms)), true) {
			ifSo = "pass " + c.as("swapped")
		}
		return c.rereadWith(blankAsOK, fmt.Sprintf("whether each %s with "+
			`an empty %v succeeded: %s if so, or else write "timeout" there`, clip(f), c, ifSo))
	}
	return nil
}

// ambiguityOf returns the ambiguity that the usage of a column raises, if any. It reparses the file
// under another --field, so it also works for a stream.
func (f *File) ambiguityOf(c *column, violated bool) *Ambiguity {
	switch {
	case c.explicit:
	case violated && c.deniesCAS && (c.deniesWrite || c.deniesRead || c.onWrites && c.rank <= 0):
		return c.rereadAs("ok",
			c.question("is false only if the comparison of a cas failed", "swapped", "ok"))
	case violated && c.affirms && c.ignored:
		return c.rereadAs("ok", c.question("is only the answer of a cas", "swapped", "ok"))
	case violated && c.erases:
		return c.rereadAs("", c.question("overrules the value of a read", "found", ""))
	case violated:
		return c.suspect
	case c.deniesRead && !c.onWrites:
		return c.rereadAs("found", c.question("is false for a read that found nothing", "found", "ok"))
	case c.overrules:
		return c.rereadAs("", c.question("overrules the type of an event", "error", ""))
	case c.lostWrites > 1 && c.lostWrites == f.writes:
		return c.rereadAs("", c.question("is right that no write succeeded", c.role.String(), ""))
	}
	return nil
}
