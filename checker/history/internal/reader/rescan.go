package reader

import (
	"bytes"
	"fmt"

	"paxoscommit/checker/history/internal/events"
)

// usage is what the rows so far have shown of a column. It raises doubts, and decides nothing.
type usage struct {
	onWrites         bool // It has the outcome of a write.
	overrules        bool // It makes an event of type ok or fail indeterminate.
	suspect          bool // It is unused, and suggests that an event is no success.
	affirms, ignored bool // Beside found, it is true, and false, for a read or a write.
	erases           bool // It says that a read with a value found nothing.

	deniesRead, deniesWrite, deniesCAS bool // It is false for such an operation.

	lost       int    // How many operations it has made indeterminate.
	lostWrites int    // How many of them are writes that did not time out.
	sample     string // The first value that did.

	writeErrors map[string]bool // The first values with which it made a write indeterminate.
	unclear     string          // What the first cell with a definiteOutcome may mean.
}

// maxWriteErrors bounds usage.writeErrors, because each error text may be different.
const maxWriteErrors = 1000

// noteIndeterminate notes that a cell has an outcome o that leaves the operation f indeterminate.
// It returns o, or in the second reading of the column its definite outcome.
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
	} else if definite != 0 && c.unclear == "" {
		c.unclear = fmt.Sprintf("%s in %v means that a %s %s", events.Clip(string(c.value),
			events.ShortText), c.column, events.Clip(f, events.ShortText), definiteAdvice[definite])
	}
	return o
}

var definiteAdvice = [...]string{
	notFound: `found nothing: write "not found" there`,
	failed:   `did nothing: write "fail" as its status`,
}

// doubtAbout returns the ambiguity that the usage of a column raises, if any. Its second reading is
// the file under another --field, so it works for a stream too.
func (f *File) doubtAbout(c *column, violated bool) (a Ambiguity, raised bool) {
	// ask takes the role if the answer is yes, if it is no, and in the second reading.
	ask := func(whether, ifSo, ifNot, other string) (Ambiguity, bool) {
		return Ambiguity{
			Question: fmt.Sprintf("whether %v %s: pass %s if so, or else %s", c, whether, c.as(ifSo),
				c.as(ifNot)),
			Speculative: violated && !f.text.dropped, Replay: f.rescan(c.assignment(other), nil),
		}, true
	}
	switch hinted := hintedRoles[c.hint].String(); {
	case c.explicit:
	case violated && c.deniesCAS && (c.deniesWrite || c.deniesRead || c.onWrites && c.rank <= 0):
		return ask("is false only if the comparison of a cas failed", "swapped", "ok", "ok")
	case violated && c.affirms && c.ignored:
		return ask("is only the answer of a cas", "swapped", "ok", "ok")
	case violated && c.erases:
		return ask("overrules the value of a read", "found", "", "")
	case violated && c.suspect:
		return ask("says that an operation did not succeed", hinted, "", hinted)
	case violated:
	case c.deniesRead && !c.onWrites:
		return ask("is false for a read that found nothing", "found", "ok", "found")
	case c.overrules:
		return ask("overrules the type of an event", "error", "", "")
	case c.lostWrites > 1 && c.lostWrites == f.writes:
		return ask("is right that no write succeeded", c.role.String(), "", "")
	}
	return a, false
}

// asDefinite returns the reading in which the cells of a column have their definiteOutcome.
func (f *File) asDefinite(c *column) Ambiguity {
	return Ambiguity{
		Question: fmt.Sprintf("whether %s if so, or else pass %s", c.unclear, c.as(c.role.String())),
		Replay:   f.rescan("", c),
	}
}

// rescan returns a replay that reads the file again with more fields, and with the definite
// outcomes of a column if there is one. It returns nil if the file was too long to keep.
func (f *File) rescan(fields string, definite *column) func(Sink) error {
	if f.text.dropped {
		return nil
	}
	o := Options{f.options.Fields + "," + fields, f.options.ByTime, definite}
	return func(to Sink) error {
		return Scan(bytes.NewReader(bytes.Join(f.text.chunks, nil)), to, o)
	}
}

// The text that is kept for rescan is bounded. A row that is held costs more than its share.
const (
	maxRescanBytes    = 16 << 20
	rescanBytesPerRow = 512
)

// A recording keeps what is written to it, unless that is too much.
type recording struct {
	chunks  [][]byte
	size    int // Less the shares of the rows that are held.
	dropped bool
}

func (r *recording) Write(p []byte) (int, error) {
	r.size += len(p)
	if r.dropped = r.dropped || r.size > maxRescanBytes; r.dropped {
		r.chunks = nil
	} else {
		r.chunks = append(r.chunks, bytes.Clone(p))
	}
	return len(p), nil
}
