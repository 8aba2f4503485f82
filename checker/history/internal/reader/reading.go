package reader

import (
	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/oplog"
)

// Weakest returns the reading with the fewest constraints, or nil if that is the plain one. A
// violation must exist in it.
func (f *File) Weakest() *oplog.Reading {
	if f.Form != FormRecords {
		return f.timeOrder()
	}
	return oplog.Combine(f.unknownSpan, f.guessedAnswers(), f.doubtfulSuccesses(), f.duplicates(),
		f.truncation(), f.rounded(), f.zeroForMissing())
}

// Strongest returns the reading with the most constraints, or nil if that is the plain one. A pass
// must hold in it. ticks is the result of ProgramOrder, or nil if the caller orders the clients.
func (f *File) Strongest(ticks *oplog.Reading) *oplog.Reading {
	if f.Form != FormRecords {
		return oplog.Combine(f.unclearFailures(), f.narrowestTimes(), ticks)
	}
	return oplog.Combine(f.unclearFailures(), f.wholeSeconds(), f.finerUnits, f.resultsAtEndOfTime(),
		f.responsesWithoutEnd(), f.narrowestTimes(), ticks)
}

// Replay sends the events of a reading to a sink. It fails if the reading defines no history, or if
// the file is too long for a table.
func (f *File) Replay(a *oplog.Reading, to Sink) error {
	other := *f
	if a.ByTime { // That settles the doubts about the order of the lines.
		other.lateInvocation, other.ticks = 0, ticks{}
	}
	to.Begin(&other)
	if err := f.preamble.Replay(&oplog.Reading{}, &other.Order, to.Add); err != nil {
		return err
	}
	return f.table.Replay(a, &other.Order, to.Add)
}

// IsTooLong reports whether the file is a stream of events that has no table.
func (f *File) IsTooLong() bool { return f.table.IsDropped }

// A condition tests an operation of a request log, and its row.
type condition func(*oplog.Op, *row) bool

// changeIf returns the reading that changes the operations that satisfy a condition.
func (f *File) changeIf(question string, is condition, change func(*oplog.Op)) *oplog.Reading {
	return &oplog.Reading{Question: question, Change: func(ops []*oplog.Op) {
		for i, op := range ops {
			if is(op, f.rows[i]) {
				change(op)
			}
		}
	}}
}

// indeterminateIf returns the reading in which some operations are indeterminate.
func (f *File) indeterminateIf(question string, is condition) *oplog.Reading {
	return f.changeIf(question, is, func(op *oplog.Op) { op.Outcome = events.Info })
}

// first returns the first operation that satisfies a condition, or nil.
func (f *File) first(is condition) *oplog.Op {
	for i, r := range f.rows {
		if is(f.table.Ops[i], r) {
			return f.table.Ops[i]
		}
	}
	return nil
}
