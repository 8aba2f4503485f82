package reader

import (
	"bytes"
	"fmt"
)

// usage is what the rows so far have shown of a column. It raises doubts, and decides nothing.
type usage struct {
	onWrites         bool // It has the outcome of a write.
	overrules        bool // It makes an event of type ok or fail indeterminate.
	suspect          bool // It is unused, and suggests that an event is no success.
	affirms, ignored bool // Beside found, it is true, and false, for a read or a write.
	erases           bool // It says that a read with a value found nothing.

	deniesRead, deniesWrite, deniesCAS bool // It is false for such an operation.

	lost            int    // How many operations it has made indeterminate.
	lostWrites      int    // How many of them are writes that did not time out.
	sample          string // The first value that did, or the first of a possible key in a stream.
	varies, repeats bool   // In the latter case, it had another value, and that one again.
}

// doubtAbout returns the ambiguity that the usage of a column raises, if any. Its second reading is
// the file under another --field, so it works for a stream too.
func (f *File) doubtAbout(c *column, violated, txns bool) (a Ambiguity, raised bool) {
	// ask takes the role if the answer is yes, if it is no, and in the second reading.
	ask := func(whether, ifSo, ifNot, other string) (Ambiguity, bool) {
		return Ambiguity{
			Question: fmt.Sprintf("whether %v %s: pass %s if so, or else %s", c, whether, c.as(ifSo),
				c.as(ifNot)),
			Speculative: violated && !f.text.dropped, Replay: f.rescan(c.assignment(other)),
		}, true
	}
	switch hinted := hintedRoles[c.hint].String(); {
	case c.explicit:
	case c.varies && c.repeats && !txns:
		key, fields := f.schema.find(roleKey), c.assignment("key")
		if key != nil && !key.explicit {
			fields += "," + key.assignment("key")
		}
		return Ambiguity{Question: keyQuestion(c, key), Replay: f.rescan(fields)}, true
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

// rescan returns a replay that reads the file again with more fields, or nil if it was too long to
// keep.
func (f *File) rescan(fields string) func(Sink) error {
	if f.text.dropped {
		return nil
	}
	o := Options{f.options.Fields + "," + fields, f.options.ByTime}
	return func(to Sink) error {
		return Scan(bytes.NewReader(bytes.Join(f.text.chunks, nil)), to, o)
	}
}

// maxRescanBytes bounds the text that is kept for rescan.
const maxRescanBytes = 16 << 20

// A recording keeps what is written to it, unless that is too much.
type recording struct {
	chunks  [][]byte
	size    int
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
