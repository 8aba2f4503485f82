package isolation

import (
	"fmt"
	"strings"
)

// A ground says what a reason rests on. The zero value is none of them.
type ground uint8

const (
	ww ground = iota + 1 // From and To wrote the same key in this order.
	wr                   // To read what From wrote.
	rw                   // From read a state of the key without the write of To.
	rt                   // From returned before To was called.

	unrepeatable // The following are about what single reads saw.
	unwritten
	abortedRead
	intermediateRead
	futureRead
	ownWriteMissed
	duplicateElement
	misplacedElement
	reorderedElements
	lostElement
)

// grounds have a clause of the argument for each ground. If a single read is wrong, they also have
// the name of the anomaly, with Adya's name if there is one.
var grounds = [...]struct{ anomaly, text string }{
	wr: {text: "TO read FROM's WRITE of VALUE to KEY (wr)"},
	rw: {text: "FROM read SAW from KEY, without TO's WRITE of VALUE (rw)"},
	rt: {text: "FROM returned before TO was invoked (real time)"},
	unrepeatable: {
		"unrepeatable read (G-single)",
		"FROM read SAW from KEY and then OTHER, and WROTE nothing to it in between",
	},
	unwritten: {
		"read of a value that was never written",
		"FROM read SAW from KEY, but no transaction WROTE VALUE",
	},
	abortedRead: {"aborted read (G1a)", "FROM read SAW from KEY, but TO, which WROTE VALUE, aborted"},
	intermediateRead: {
		"intermediate read (G1b)", "FROM read SAW from KEY, but TO WROTE to KEY again after VALUE",
	},
	futureRead: {
		"read of its own later write", "FROM read SAW from KEY before it WROTE VALUE itself",
	},
	ownWriteMissed:   {"own write not seen", "FROM WROTE VALUE to KEY and then read SAW"},
	duplicateElement: {"duplicate element", "FROM read SAW from KEY, but VALUE was appended once"},
	misplacedElement: {
		"misplaced element", "FROM appended AFTER and then VALUE to KEY, but TO read OTHER",
	},
	reorderedElements: {"reordered elements", "FROM read SAW from KEY, but TO read OTHER"},
	lostElement: {
		"lost element", "FROM read SAW from KEY, where VALUE is lost, as TO read OTHER",
	},
}

// A basis says how the order of two writes of a key is known. The zero value stands for a read that
// saw both, or that saw only the first and is part of the dependency.
type basis uint8

const (
	readFirst basis = iota + 1 // From read the key before its write, and did not see the other.
	unseen                     // No read saw the second.
	otherwise                  // The opposite order was tried, and leads to a cycle too.
)

// orders are the clauses for two writes of a key, by basis.
var orders = [...]string{
	"TO's WRITE of VALUE to KEY follows FROM's WRITE of AFTER (ww)",
	"FROM read SAW from KEY before it WROTE AFTER, without TO's WRITE of VALUE (ww)",
	"TO's WRITE of VALUE to KEY follows FROM's WRITE of AFTER (ww), since no read observes it earlier",
	"TO's WRITE of VALUE to KEY follows FROM's WRITE of AFTER (ww), since the opposite order also " +
		"yields a cycle",
}

// A Reason is one sentence of an argument. The transactions are indices into History.Txns.
type Reason struct {
	kind       ground
	From, To   int
	key        int32
	value      int32   // What was written, or -1.
	after      int32   // Of ww: the value that From wrote.
	basis      basis   // Of ww and rw.
	saw, other []int32 // What From read, and To.
	lists      bool
	raced      bool // Of a lostElement: the value in its place was appended at the same time.
}

// Names are the words for the numbers of a history.
type Names struct {
	Txn        func(t int) string
	Key, Value func(n int32) string
	First      func(key int32) string // What a key that is no list held at first.
}

// Argument returns Why as sentences, such as "T1 comes before T2, because T2 read T1's append of 1
// to y." It is empty if nothing fails.
func (r *Result) Argument(n Names) []string {
	var sentences []string
	for i := range r.Why {
		why := &r.Why[i]
		text := why.text(n) + "."
		if why.kind <= rt {
			text = fmt.Sprintf("%s comes before %s, because %s", n.Txn(why.From), n.Txn(why.To), text)
			if i == len(r.Why)-1 {
				text = "But " + text
			}
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// text returns the reason as a clause.
func (r *Reason) text(n Names) string {
	text, write, wrote := grounds[r.kind].text, "write", "wrote"
	if r.lists {
		write, wrote = "append", "appended"
	}
	switch {
	case r.kind == ww:
		text = orders[r.basis]
	case r.kind == rw && r.basis == otherwise:
		text += ", which is the later version, since the opposite order also yields a cycle"
	case r.raced:
		text += ". Another append was concurrent: if clients append by read-modify-write, this is a " +
			"lost update"
	}
	value := func(v int32) string {
		if v < 0 {
			return ""
		}
		return n.Value(v)
	}
	return strings.NewReplacer("FROM", n.Txn(r.From), "TO", n.Txn(r.To), "KEY", n.Key(r.key),
		"VALUE", value(r.value), "AFTER", value(r.after), "SAW", r.list(n, r.saw),
		"OTHER", r.list(n, r.other), "WRITE", write, "WROTE", wrote).Replace(text)
}

// shown is how many elements of a long list are printed at each end.
const shown = 4

// list prints what a read saw.
func (r *Reason) list(n Names, saw []int32) string {
	if !r.lists {
		if len(saw) == 0 {
			return n.First(r.key)
		}
		return n.Value(saw[0])
	}
	var words []string
	for i, v := range saw {
		switch {
		case i < shown || i >= len(saw)-shown:
			words = append(words, n.Value(v))
		case i == shown:
			words = append(words, "...")
		}
	}
	return "[" + strings.Join(words, " ") + "]"
}
