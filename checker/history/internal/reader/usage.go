package reader

import (
	"fmt"
)

// usage summarizes how the rows so far have used a column. It raises ambiguities, and decides
// nothing.
type usage struct {
	onWrites         bool // The column holds the outcome of a write.
	overrules        bool // It makes an event of type ok or fail indeterminate.
	suspect          bool // It is unused, and suggests that an event did not succeed.
	affirms, ignored bool // Beside found, it is true (affirms) or false (ignored) for a read or write.
	erases           bool // It reports that a read with a value found nothing.

	deniesRead, deniesWrite, deniesCAS bool // It is false for such an operation.

	lost       int    // How many operations it has made indeterminate.
	lostWrites int    // How many of them are writes that did not time out.
	sample     string // The first value that made an operation indeterminate.

	writeErrors map[string]bool // The first values with which it made a write indeterminate.
	unclear     *Ambiguity      // The interpretation with the definiteOutcome of its cells.
}

// maxWriteErrors bounds usage.writeErrors, because each error text may be different.
const maxWriteErrors = 1000

// noteIndeterminate records that a cell's outcome o leaves the operation f indeterminate. It
// returns o, or when reparsing for this column, its definite outcome.
func (c cell) noteIndeterminate(f string, o outcome) outcome {
	if f == "write" && len(c.writeErrors) < maxWriteErrors {
		if c.writeErrors == nil {
			c.writeErrors = map[string]bool{}
		}
		c.writeErrors[string(c.value)] = true
	}
	definite := c.definiteOutcome(f)
	if definite != 0 && c.definite {
		return definite
	} else if definite != 0 && c.unclear == nil {
		c.unclear = &Ambiguity{options: Options{definite: c.column}, Question: fmt.Sprintf(
			"whether %s in %v means that a %s %s if so, or else pass %s", clip(c.value), c.column,
			clip(f), definiteAdvice[definite], c.as(c.role.String()))}
	}
	return o
}

var definiteAdvice = [...]string{
	notFound: `found nothing: write "not found" there`,
	failed:   `did nothing: write "fail" as its status`,
}

// ambiguityOf returns the ambiguity that the usage of a column raises, if any. It reparses the file
// under another --field, so it also works for a stream.
func (f *File) ambiguityOf(c *column, violated bool) *Ambiguity {
	switch hinted := hintedRoles[c.hint].String(); {
	case c.explicit:
	case violated && c.deniesCAS && (c.deniesWrite || c.deniesRead || c.onWrites && c.rank <= 0):
		return c.rereadAs("ok",
			c.question("is false only if the comparison of a cas failed", "swapped", "ok"))
	case violated && c.affirms && c.ignored:
		return c.rereadAs("ok", c.question("is only the answer of a cas", "swapped", "ok"))
	case violated && c.erases:
		return c.rereadAs("", c.question("overrules the value of a read", "found", ""))
	case violated && c.suspect:
		return c.rereadAs(hinted, c.question("says that an operation did not succeed", hinted, ""))
	case violated:
	case c.deniesRead && !c.onWrites:
		return c.rereadAs("found", c.question("is false for a read that found nothing", "found", "ok"))
	case c.overrules:
		return c.rereadAs("", c.question("overrules the type of an event", "error", ""))
	case c.lostWrites > 1 && c.lostWrites == f.writes:
		return c.rereadAs("", c.question("is right that no write succeeded", c.role.String(), ""))
	}
	return nil
}
