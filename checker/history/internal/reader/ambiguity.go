package reader

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxCandidates bounds the columns that are tried in another role. Each costs a whole check.
const maxCandidates = 16

// An Ambiguity is a second way to read a file. A verdict that differs under it is not known.
type Ambiguity struct {
	Question string // What the verdict would depend on, and how to settle it.

	// Speculative is set if little suggests this reading, so that it counts only if it passes.
	Speculative bool

	// The reading changes the operations that were held, or reads the text again with more options.
	// If it has neither, the file does not say what its operations would be.
	change  func(ops []operation)
	options Options
}

// Replay gives a sink the events of the file under a second reading. It fails if they are unknown.
func (f *File) Replay(a *Ambiguity, to Sink) error {
	switch o := a.options; {
	case a.change != nil:
		ops, other := slices.Clone(f.ops), *f
		other.original = map[int]int{}
		a.change(ops)
		to.Begin(&other)
		return other.emit(ops, to)
	case o == Options{} || f.text.dropped:
		return errors.New("history: no second reading")
	default:
		o.Fields, o.ByTime = f.options.Fields+","+o.Fields, f.options.ByTime
		return Scan(bytes.NewReader(bytes.Join(f.text.chunks, nil)), to, o)
	}
}

// ask returns the reading in which a column has the role other. Its question names the role to pass
// if the answer is yes, and if it is no. Without a column there is nothing to ask.
func (c *column) ask(whether, ifSo, ifNot, other string) *Ambiguity {
	if c == nil {
		return nil
	}
	return &Ambiguity{
		Question: fmt.Sprintf("whether %v %s: pass %s if so, or else %s", c, whether, c.as(ifSo),
			c.as(ifNot)),
		options: Options{Fields: c.assignment(other)},
	}
}

// each returns a reading that changes one operation at a time.
func each(question string, change func(*operation)) *Ambiguity {
	return &Ambiguity{Question: question, change: func(ops []operation) {
		for i := range ops {
			change(&ops[i])
		}
	}}
}

// indeterminateIf returns the reading in which some operations are indeterminate.
func indeterminateIf(question string, is func(*operation) bool) *Ambiguity {
	return each(question, func(op *operation) {
		if is(op) {
			op.markIndeterminate()
		}
	})
}

// Ambiguities returns the readings that could overturn a violation, or else a pass. Transactions
// have their keys inside, so for them no column can be a key.
func (f *File) Ambiguities(violated, txns bool) (all []*Ambiguity) {
	add := func(speculative bool, readings ...*Ambiguity) {
		for _, a := range readings {
			if a != nil {
				a.Speculative, all = speculative, append(all, a)
			}
		}
	}
	for _, c := range f.schema.columns {
		if add(violated && !f.text.dropped, f.doubtAbout(c, violated)); !violated {
			add(false, c.unclear)
		}
	}
	if all = all[:min(len(all), maxCandidates)]; !txns {
		all = append(all, f.keyCandidates(true)...)
	}
	add(false, f.otherTimes(violated), f.programOrder(violated))
	if f.Form == FormRecords {
		add(false, f.otherDuration(violated), f.resultElsewhere())
	}
	if f.Form == FormRecords && !violated {
		add(false, f.suspectedFailure(false), f.conditionalWrites(), f.wholeSeconds())
	} else if f.Form == FormRecords {
		add(false, f.unknownSpan, f.wrappedResults())
		strict := len(all)
		add(true, f.suspectedFailure(true), f.expiry(), f.missingStatus(), f.duplicates(),
			f.spellings(), f.truncation(), f.rounded())
		if lenient := all[strict:]; len(lenient) > 1 {
			add(true, together(lenient))
		}
	}
	if violated && !txns { // Last, because any column, even a status, may separate what conflicts.
		add(true, f.keyCandidates(false)...)
	}
	return all
}

// wrappedResults is for reads that returned objects, though no operation wrote one.
func (f *File) wrappedResults() *Ambiguity {
	isObject := func(value []byte) bool { return bytes.HasPrefix(value, []byte("{")) }
	op := f.first(func(op *operation) bool {
		c := op.row.find(roleResult)
		return op.invoke.F == "read" && isObject(c.value) && !c.explicit
	})
	if op == nil || f.first(func(op *operation) bool { return isObject(op.invoke.Value) }) != nil {
		return nil
	}
	c := op.row.find(roleResult)
	return &Ambiguity{Question: c.ask("has objects that only wrap what was read", "output", "result",
		"").Question}
}

// together returns the reading in which several apply at once.
func together(all []*Ambiguity) *Ambiguity {
	var questions []string
	for _, r := range all {
		questions = append(questions, r.Question)
	}
	return &Ambiguity{Question: strings.Join(questions, "; and on "), change: func(ops []operation) {
		for _, r := range all {
			r.change(ops)
		}
	}}
}

// first returns the first operation that satisfies a predicate, or nil.
func (f *File) first(is func(*operation) bool) *operation {
	for i := range f.ops {
		if is(&f.ops[i]) {
			return &f.ops[i]
		}
	}
	return nil
}
