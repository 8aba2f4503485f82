package models

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/history/internal/workloads"
)

// openings say how a system began. If a history does not say it, Loader may have to assume it.
type openings struct {
	Assume       bool // If nothing says how the system began, take what its first reads saw.
	told         bool // An open line, or the caller, has said it.
	openLine     int  // Where it was said.
	opensWith    int64
	opensBy      map[string]int64   // By account, or key of transactions.
	known        []bool             // By cell: whether its first value is known, or never will be.
	failed       []search.Operation // Writes. A cas that failed did not find what it expected.
	assumed      []assumption
	beganEmpty   bool         // The first read of a register saw null.
	possible     []assumption // What a read saw that may have been the first value, or a write.
	unopened     bool         // The reads do not show how a bank began.
	unknownReads int          // How many reads of a register were answered by nil, which says nothing.
}

// assumes reports whether first reads tell the first values.
func (s *Source) assumes() bool {
	return s.Assume && !s.told && (s.Model == ModelRegister || s.Model == ModelKV)
}

// MayOpenWithAny reports whether nothing says what a register held at first.
func (s *Source) MayOpenWithAny() bool { return s.Model == ModelRegister && s.assumes() }

// opens reads an open line, which says how the system began: with the value of a register, or of
// all registers if there is no key; with the balances of accounts; or with the values of keys,
// which is one value for all of them, or an object.
func (l *Loader) opens(e *events.Event) error {
	if l.Counts[events.Invoke] > 0 || e.Type != events.OK {
		return events.Errorf(e.Line, "an \"open\" event must have type ok, and precede all operations")
	}
	l.told, l.openLine = true, e.Line
	isObject := len(e.Value) > 0 && e.Value[0] == '{'
	v, ok := l.value(e.Value)
	if l.Model == ModelRegister && (!isObject || e.Key != "") {
		isObject = false
		v, ok = l.document(e.Value)
	}
	switch {
	case isObject && Table[l.Model].keyed && e.Line > 0:
		return unknownF(l.Model, e) // With balances it is that of a bank.
	case isObject || l.Model == ModelBank:
		return l.opensEach(e)
	case !ok:
		return events.Errorf(e.Line, "value of open must be a string, an integer, true, false or null")
	case e.Key != "" && Table[l.Model].keyed:
		l.opening[l.cell(e.Key)] = v
	default:
		l.opensWith = v
	}
	return nil
}

// opensEach reads the first values of accounts or keys by their names.
func (l *Loader) opensEach(e *events.Event) error {
	var first map[string]json.RawMessage
	if json.Unmarshal(e.Value, &first) != nil || len(first) == 0 && l.Model == ModelBank {
		return events.Errorf(e.Line, "value of open must map accounts to balances")
	}
	total := int64(0)
	l.opensBy = map[string]int64{} // Also those of other copies.
	for _, name := range slices.Sorted(maps.Keys(first)) {
		v, ok := l.value(first[name])
		if l.Model == ModelRegister {
			v, ok = l.document(first[name])
		}
		if l.Model == ModelBank {
			v, ok = money(first[name])
			if ok && (v < 0 || v > MaxMoney-total) {
				return events.Errorf(e.Line, "initial balances must not be negative, and their total must be "+
					"at most %d",
					int64(MaxMoney))
			}
			total += v
		}
		if !ok {
			return events.Errorf(e.Line, "value of open cannot be %s for %s%s",
				events.Clip(string(first[name]), events.ShortText), events.Quoted(name), giveCents(first[name]))
		}
		l.opensBy[name] = v
		l.opening[l.cell(name)] = v
	}
	return nil
}

// begins takes the opening state that the caller knows, in the form of the value of an open line.
func (l *Loader) begins(initial string) error {
	if initial == "" {
		return nil
	}
	value := json.RawMessage(initial)
	example := Table[l.Model].opens
	if example == "" {
		return fmt.Errorf("a %v history always starts empty, so it takes no initial state", l.Model)
	}
	if !json.Valid(value) {
		return fmt.Errorf("the initial state of a %v must be JSON, such as %s, not %q", l.Model, example,
			events.Clip(initial, events.ShortText))
	}
	if err := l.opens(&events.Event{Type: events.OK, F: "open", Value: value}); err != nil {
		return fmt.Errorf("the initial state of a %v must be JSON, such as %s: %s", l.Model, example,
			err.Error()) // An *InputError would be about the file.
	}
	return nil
}

// Remarks say what a reader may not expect: what was assumed, and what was left out.
func (s *Source) Remarks(violated bool) string {
	var all []string
	if answer, ok := s.notes.(*workloads.Answer); ok {
		all = append(all, answer.Notes...)
	}
	if weaker := Table[s.Model].weaker; violated && s.guessed && weaker != "" {
		all = append(all, weaker)
	}
	if len(s.assumed) > 0 && (violated || s.doubt() == "") {
		cells := make([]string, 0, shownAssumptions)
		for _, a := range s.assumed[:min(len(s.assumed), shownAssumptions)] {
			cells = append(cells, fmt.Sprintf("%s=%s (line %d)",
				events.Clip(s.cellName(a.cell), events.ShortText),
				events.Clip(string(s.firstText(a.value)), events.ShortText), a.line))
		}
		if more := len(s.assumed) - len(cells); more > 0 {
			cells = append(cells, fmt.Sprintf("and %d more", more))
		}
		all = append(all, "Initial state, inferred from the first reads: "+strings.Join(cells, ", ")+".")
	}
	if s.unknownReads > 0 && (violated || s.options.Nil == nilUnknown) {
		all = append(all, fmt.Sprintf("Ignored %s of nil, whose result counts as unknown.",
			events.Counted(s.unknownReads, "read")))
	}
	if s.byTime {
		all = append(all, "The events were not in time order, and were sorted.")
	}
	if violated && s.takeTurns() {
		all = append(all, "The events have no timestamps, and the processes run one after another. If "+
			"this file was concatenated from several logs, add timestamps.")
	}
	if s.file != nil {
		all = append(all, s.file.Notes()...)
	}
	if s.Form == reader.FormRecords && s.Counts[events.OK] == 0 {
		all = append(all, `An operation without "end" and "duration" counts as indeterminate.`)
	}
	if s.Form == reader.FormSessions {
		all = append(all, "The file has no timestamps, so no level above serializable was checked.")
	}
	for i := range all {
		all[i] = events.Printable(all[i])
	}
	return strings.Join(all, "\n")
}

// takeTurns reports whether a file without times has all operations of a process, then all of the
// next one, and so on.
func (s *Source) takeTurns() bool {
	if s.Form == reader.FormSessions || len(s.Calls) == 0 {
		return false
	}
	done, last := map[int]bool{}, s.Calls[0]
	for _, c := range s.Calls {
		if c.Process != last.Process {
			done[last.Process] = true
			if done[c.Process] || last.How == 0 || last.End > c.At {
				return false
			}
		}
		if last = c; c.Time != 0 {
			return false
		}
	}
	return len(done) > 0 && len(s.Calls) > len(done)+1
}

// shownAssumptions is how many cells a report names whose opening state was assumed.
const shownAssumptions = 5

// OpenEvents are the open lines that make the opening state of a history known.
func OpenEvents(h *search.History) []events.Event {
	if SourceOf(h) == nil || Table[SourceOf(h).Model].opens == "" {
		return nil
	}
	first := map[string]json.RawMessage{} // By cell.
	for _, o := range h.Ops {
		for _, in := range o.Program {
			v := h.Opening[in.Cell]
			if v != search.Unset || SourceOf(h).Model != ModelKV {
				first[SourceOf(h).Cells[h.CellInFile(in.Cell)]] = SourceOf(h).firstText(v)
			}
		}
	}
	if !Table[SourceOf(h).Model].keyed && len(first) > 0 {
		return []events.Event{{Type: events.OK, F: "open", Value: events.Marshal(first)}}
	}
	var all []events.Event
	for _, key := range slices.Sorted(maps.Keys(first)) {
		all = append(all, events.Event{Type: events.OK, F: "open", Key: key, Value: first[key]})
	}
	return all
}

// firstText returns how JSON writes what a cell held at first.
func (s *Source) firstText(v int64) json.RawMessage {
	if Table[s.Model].amounts {
		return events.Marshal(v)
	}
	return json.RawMessage(s.text(v))
}
