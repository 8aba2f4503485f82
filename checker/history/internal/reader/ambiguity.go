package reader

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// maxKeyCandidates bounds the columns that are tried in another role. Each costs a whole check.
const maxKeyCandidates = 16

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
	change   func(ops []operation)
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
		if a, raised := f.doubtAbout(c, violated, txns); raised && len(all) < maxKeyCandidates {
			all = append(all, a)
		}
	}
	if violated && f.unknownSpan != "" {
		all = append(all, Ambiguity{Question: fmt.Sprintf("whether the spans named %s change their key: "+
			"remove them if they do not, or else name their operation", events.Quoted(f.unknownSpan))})
	}
	if !txns {
		add(false, f.keyCandidates(true)...)
	}
	add(false, f.otherTimes(violated))
	if f.Form != FormRecords {
		return all
	}
	add(false, f.otherDuration(), f.resultElsewhere())
	if !violated {
		add(false, f.suspectedFailure(false))
		return all
	}
	if question := f.wrappedResults(); question != "" {
		all = append(all, Ambiguity{Question: question})
	}
	if !txns {
		add(true, f.keyCandidates(false)...)
	}
	lenient := slices.DeleteFunc([]*reading{
		f.suspectedFailure(true), f.expiry(), f.missingStatus(), f.duplicates(), f.spellings(),
		f.truncation(), f.rounded(),
	}, func(r *reading) bool { return r == nil })
	if add(true, lenient...); len(lenient) > 1 {
		add(true, together(lenient))
	}
	return all
}

// wrappedResults returns a question if reads returned objects, though no operation wrote one.
func (f *File) wrappedResults() string {
	isObject := func(value []byte) bool { return bytes.HasPrefix(value, []byte("{")) }
	op := f.first(func(op *operation) bool {
		c := op.row.find(roleResult)
		return op.invoke.F == "read" && isObject(c.value) && !c.explicit
	})
	if op == nil || f.first(func(op *operation) bool { return isObject(op.invoke.Value) }) != nil {
		return ""
	}
	c := op.row.find(roleResult)
	return fmt.Sprintf("whether the objects in %v only wrap what was read: pass %s if so, or else %s",
		c.column, c.as("output"), c.as("result"))
}

func (f *File) replay(r *reading) func(Sink) error {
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

// otherTimes is for operations whose timing is not exact. A violation under the widest intervals
// is one under all others.
func (f *File) otherTimes(violated bool) *reading {
	question := `when the operations began and ended: add a "start" and an "end", or name them with ` +
		"--field start=COLUMN,end=COLUMN"
	if f.first((*operation).isVague) == nil {
		op := f.first(func(op *operation) bool { return op.timing == startOrEnd })
		if op == nil {
			return nil
		}
		c := op.row.find(roleTime)
		question = fmt.Sprintf("whether %v is the start or the end of an operation: pass %s or %s",
			c.column, c.as("start"), c.as("end"))
	} else if violated {
		return nil
	}
	return &reading{question, func(ops []operation) { place(ops, true) }}
}

// otherDuration is for a duration that makes operations too long, so that nearly any history would
// pass. A column such as response_time that is never less than the start may be the end. One that
// makes a client overlap itself may be in a finer unit than the start.
func (f *File) otherDuration() *reading {
	lasts := func(op *operation) bool { return op.took > 0 && op.end != never }
	op := f.first(lasts)
	if op == nil || op.row.find(roleDuration).explicit {
		return nil
	}
	c := op.row.find(roleDuration)
	switch {
	case strings.Contains(normalize(c.name), "time") &&
		f.first(func(op *operation) bool { return lasts(op) && op.took < op.start.ns }) == nil:
		role := "end"
		if op.row.get(roleEnd) != nil {
			role = "start"
		}
		return each(fmt.Sprintf("whether %v is a duration or the %s of an operation: pass %s or %s",
			c.column, role, c.as("duration"), c.as(role)), func(op *operation) {
			switch op.timing = exact; {
			case !lasts(op):
				op.markIndeterminate()
			case role == "end":
				op.end = instant{ns: op.took}
			default:
				op.start = instant{ns: min(op.took, op.end.ns)}
			}
		})
	case c.unit == 0 && f.overlaps > 0:
		return each(fmt.Sprintf("whether %v is in the unit of the start, as a client's operations "+
			"overlap: pass %s if it is, or else name both units, as in --field start_ms=COLUMN %s",
			c.column, c.as("duration"), c.as("duration_us")), func(op *operation) {
			if lasts(op) && op.row.get(roleStart) != nil {
				op.end.ns = op.start.ns + op.took/1000
			} else if lasts(op) {
				op.start.ns = op.end.ns - op.took/1000
			}
		})
	default:
		return nil
	}
}

// rounded lets operations end as late as the rounding of start and duration allows, but before
// their client's next operation.
func (f *File) rounded() *reading {
	if f.rounding == 0 {
		return nil
	}
	return &reading{`how the times were rounded: give each operation an "end"`, func(ops []operation) {
		place(ops, false)
		limit := map[*operation]int64{}
		successive(ops, func(op, next *operation) { limit[op] = next.start.ns - 1 })
		for i := range ops {
			if op := &ops[i]; op.end != never {
				end := op.end.ns + f.rounding
				if next, has := limit[op]; has {
					end = min(end, next)
				}
				op.end.ns = max(op.end.ns, end)
			}
		}
	}}
}
