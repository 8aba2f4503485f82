package models

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/history/internal/workloads"
	"paxoscommit/checker/mc"
)

// drawnCalls is how many operations of a workload are kept for the timeline. Later ones are only
// checked.
const drawnCalls = 20_000

// addToWorkload passes an operation to the workload checker of its key.
func (l *Loader) addToWorkload(c *Call, end *events.Event) error {
	op := workloads.Op{
		F: c.F, Process: c.Process, End: workloads.Open, Call: int32(c.At), Line: workloads.Line(c.Line),
		Input: c.Value, Final: c.Marks.Final, Rewinds: c.Marks.Rewinds,
	}
	if end != nil {
		op.End = map[events.EventType]workloads.End{
			events.OK: workloads.OK, events.Fail: workloads.Failed, events.Info: workloads.Open,
		}[end.Type]
		op.Return, op.Ended = int32(c.End), workloads.Line(end.Line)
		op.Rebalanced = end.Marks.Rebalanced
		op.Final = op.Final || end.Marks.Final
		op.Output = l.message(c, end)
	}
	err := l.checkerFor(c.Key).Add(&op)
	var wrong *workloads.InputError
	if errors.As(err, &wrong) {
		return events.Errorf(int(wrong.Line), "%s", wrong.Msg)
	}
	if l.drawn == nil {
		l.discarding = len(l.Calls) >= drawnCalls
	}
	isKept := !l.discarding
	if len(l.Calls) < drawnCalls && (l.isNearViolation(op.Line) || l.isNearViolation(op.Ended)) {
		l.Calls, isKept = append(l.Calls, c), true
	}
	if end != nil {
		c.note = end.Line
		if isKept && end.Type == events.OK {
			c.Response = bytes.Clone(end.Value[:min(len(end.Value), events.LongText)]) // No more is shown.
		}
	}
	return err
}

func (l *Loader) isNearViolation(line workloads.Line) bool {
	return slices.ContainsFunc(l.drawn, func(named workloads.Line) bool {
		return max(line-named, named-line) <= ShownOps
	})
}

// readWorkloadAgain rereads a workload, and keeps the calls around its violation instead of the
// first ones.
func (s *Source) readWorkloadAgain(r io.Reader) (*search.History, error) {
	return load(s.options, func(l *Loader) error {
		l.drawn, l.byTime = s.notes.(*workloads.Result).Lines, s.byTime
		l.discarding = l.drawn != nil
		return reader.Scan(r, l, s.options.forReader(s.byTime))
	})
}

// message returns the result of a call. Maelstrom stores the result of an echo as a whole message,
// while in JSON it may be the bare value.
func (l *Loader) message(c *Call, end *events.Event) json.RawMessage {
	value := end.Value
	if l.Model != ModelEcho || l.Form == reader.FormJepsen || events.IsNull(value) ||
		value[0] == '{' && !events.SameJSON(c.Value, value) {
		return value
	}
	return events.Marshal(map[string]json.RawMessage{"echo": value})
}

// checkerFor returns the workload checker of a key.
func (l *Loader) checkerFor(key string) workloads.Checker {
	j := l.checkers[key]
	if j == nil {
		if j = Table[l.Model].rule(); l.Model == ModelCounter && l.detected {
			j = workloads.AnyCounter()
		}
		if l.checkers == nil {
			l.checkers = map[string]workloads.Checker{}
		}
		l.checkers[key] = j
	}
	return j
}

// finishWorkload combines the results of all keys, if the model is a workload. A violation takes
// precedence over Unknown.
func (l *Loader) finishWorkload() {
	if !l.Model.HasRule() {
		return
	}
	if l.checkers == nil {
		l.checkerFor("")
	}
	slices.SortFunc(l.Calls, func(a, b *Call) int { return a.ID - b.ID })
	all := workloads.Result{Verdict: mc.Holds}
	for _, key := range slices.Sorted(maps.Keys(l.checkers)) {
		if c, ok := l.checkers[key].(workloads.CounterChecker); ok {
			l.Model, _ = ParseModel(c.Name())
		}
		a := l.checkers[key].Result()
		notes := append(all.Notes, a.Notes...)
		if all.Verdict == mc.Holds || a.Verdict == mc.Violated && all.Verdict == mc.Unknown {
			all = a
		}
		all.Notes = notes
	}
	l.notes = &all
}

// workloadResult returns the result that the workload checkers reached while the file was read.
func workloadResult(s *Source) search.Result {
	a := s.notes.(*workloads.Result)
	r := search.Result{
		Verdict: a.Verdict, Steps: s.Counts[events.Invoke], Stuck: -1, Reason: a.Reason, Why: a.Why,
		Checked: "its rule",
	}
	for _, line := range a.Lines {
		at := slices.IndexFunc(s.Calls, func(c *Call) bool {
			return int(line) == c.Line || int(line) == c.note // The line of its completion.
		})
		if at >= 0 && !slices.Contains(r.About, s.Calls[at].ID) {
			r.About = append(r.About, s.Calls[at].ID)
		}
	}
	return r
}
