package reader

import (
	"bytes"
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

	// Replay gives a sink the events under this reading. It is nil if they were not kept.
	Replay func(Sink) error
}

// A reading is an ambiguity as a change to the operations.
type reading struct {
	question string
	change   func(ops []operation) // nil if the file does not say what the operations would be.
}

// each returns a reading that changes one operation at a time.
func each(question string, change func(*operation)) *reading {
	return &reading{question, func(ops []operation) {
		for i := range ops {
			change(&ops[i])
		}
	}}
}

// indeterminateIf returns the reading in which some operations are indeterminate.
func indeterminateIf(question string, is func(*operation) bool) *reading {
	return each(question, func(op *operation) {
		if is(op) {
			op.markIndeterminate()
		}
	})
}

// Ambiguities returns the readings that could overturn a violation, or else a pass. Transactions
// have their keys inside, so for them no column can be a key.
func (f *File) Ambiguities(violated, txns bool) (all []Ambiguity) {
	add := func(speculative bool, readings ...*reading) {
		for _, r := range readings {
			if r != nil {
				all = append(all, Ambiguity{r.question, speculative, f.replay(r)})
			}
		}
	}
	for _, c := range f.schema.columns {
		if a, raised := f.doubtAbout(c, violated); raised && len(all) < maxCandidates {
			all = append(all, a)
		}
		if !violated && c.unclear != "" && len(all) < maxCandidates {
			all = append(all, f.asDefinite(c))
		}
	}
	if !txns {
		all = append(all, f.keyCandidates(violated)...)
	}
	add(false, f.otherTimes(violated), f.programOrder(violated))
	if f.Form != FormRecords {
		return all
	}
	add(false, f.otherDuration(violated), f.resultElsewhere())
	if !violated {
		add(false, f.suspectedFailure(false))
		return all
	}
	add(false, f.unknownSpan, f.wrappedResults())
	lenient := slices.DeleteFunc([]*reading{
		f.suspectedFailure(true), f.expiry(), f.missingStatus(), f.duplicates(), f.spellings(),
		f.truncation(), f.rounded(),
	}, func(r *reading) bool { return r == nil })
	if add(true, lenient...); len(lenient) > 1 {
		add(true, together(lenient))
	}
	return all
}

// wrappedResults is for reads that returned objects, though no operation wrote one.
func (f *File) wrappedResults() *reading {
	isObject := func(value []byte) bool { return bytes.HasPrefix(value, []byte("{")) }
	op := f.first(func(op *operation) bool {
		c := op.row.find(roleResult)
		return op.invoke.F == "read" && isObject(c.value) && !c.explicit
	})
	if op == nil || f.first(func(op *operation) bool { return isObject(op.invoke.Value) }) != nil {
		return nil
	}
	c := op.row.find(roleResult)
	return &reading{question: fmt.Sprintf("whether the objects in %v only wrap what was read: "+
		"pass %s if so, or else %s", c.column, c.as("output"), c.as("result"))}
}

func (f *File) replay(r *reading) func(Sink) error {
	if r.change == nil {
		return nil
	}
	return func(to Sink) error {
		ops, other := slices.Clone(f.ops), *f
		other.original = map[int]int{}
		r.change(ops)
		to.Begin(&other)
		return other.emit(ops, to)
	}
}

// together returns the reading in which several apply at once.
func together(all []*reading) *reading {
	var questions []string
	for _, r := range all {
		questions = append(questions, r.question)
	}
	return &reading{strings.Join(questions, "; and on "), func(ops []operation) {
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
