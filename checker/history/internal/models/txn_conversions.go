package models

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/mc"
)

// doubtConversions weakens a violation in a TxnRecorder. A driver may return 2 as "2", and a column
// may round 1.25 to 1.3. That is no evidence against the store, so a violation must also exist
// without the reads of such keys (mutants history-converted-value-accuses and
// history-converted-value-hides).
func (s *Source) doubtConversions(h *search.History, r search.Result, budget int) search.Result {
	rest, example := s.withoutConvertedKeys(h)
	if rest == nil {
		return r
	}
	reason := "the verdict depends on whether the store or its driver converts values: " + example +
		". Write small integers, and record them as integers"
	other := checkAssumptions(rest, budget)
	levels := commonLevels(search.LevelsOf(r), search.LevelsOf(other), reason)
	if other.Verdict != mc.Violated {
		return search.WithLevels(r.WithoutVerdict(reason), levels)
	}
	r.Why, r.About, r.Judged = other.Why, other.About, slices.Clone(r.Judged)
	r.Judged[0].Instead = &search.Violation{History: rest, Result: other}
	return search.WithLevels(r, levels)
}

// withoutConvertedKeys returns h without the reads of convertedKeys, or nil if there are none. It
// keeps the initial values, which those reads may have helped to infer.
func (s *Source) withoutConvertedKeys(h *search.History) (rest *search.History, example string) {
	t, ok := s.notes.(*transactions)
	if !ok || !s.IsRecorded {
		return nil, ""
	}
	keys, example := t.convertedKeys()
	if example == "" {
		return nil, ""
	}
	source, notes, ops := *s, *t, slices.Clone(h.Ops)
	source.notes, notes.txns = &notes, slices.Clone(t.txns)
	notes.omitted = "The reads of keys with converted values were not checked: " + example + "."
	for i, txn := range t.txns {
		notes.txns[i].Ops = slices.DeleteFunc(slices.Clone(txn.Ops), func(op isolation.Op) bool {
			return op.Read && keys[op.Key]
		})
	}
	for i, o := range ops {
		ops[i].Program = slices.DeleteFunc(slices.Clone(o.Program), func(in search.Instruction) bool {
			return in.Observes() && keys[in.Cell]
		})
	}
	rest = h.With(ops)
	rest.From = &source
	return rest, example
}

// convertedKeys returns the keys that had an unwritten value that resembles a written one, and
// describes the first. Rounding can also turn one written value into another, so all reads of such
// a key are in doubt.
func (t *transactions) convertedKeys() (keys map[int32]bool, example string) {
	var written, unwritten []meaning
	for content, n := range t.numberOf {
		if m := t.meaningOf(content, n); t.all[n].writes > 0 {
			written = append(written, m)
		} else {
			unwritten = append(unwritten, m)
		}
	}
	slices.SortFunc(written, meaning.compare)
	slices.SortFunc(unwritten, meaning.compare)
	keys = map[int32]bool{}
	for _, saw := range unwritten {
		isInitial := t.l.initial[saw.cell] == t.all[saw.element].value
		at, _ := slices.BinarySearchFunc(written, saw, meaning.compare)
		for _, w := range written[max(at-1, 0):min(at+1, len(written))] {
			// A seeded balance of 100 does not show that the store has rounded 99.5.
			isNear := w.at == saw.at || !isInitial && w.mayRoundTo(saw.at)
			if w.cell != saw.cell || w.kind != saw.kind || !isNear || t.areDistinctIntegers(w, saw) {
				continue
			}
			keys[w.cell] = true
			if example == "" {
				example = fmt.Sprintf("key %s was written as %s, and read as %s",
					events.Quoted(t.l.Cells[w.cell]), events.Clip(t.value(w.element), events.ShortText),
					events.Clip(t.value(saw.element), events.ShortText))
			}
		}
	}
	return keys, example
}

// areDistinctIntegers reports whether two integers differ in a way that no float explains. Above
// 2^53 they can have the same meaning.
func (t *transactions) areDistinctIntegers(w, saw meaning) bool {
	text := t.value(saw.element)
	return w.at == saw.at && strings.Trim(t.value(w.element)+text, "-0123456789") == "" &&
		text != strconv.FormatFloat(w.at, 'f', -1, 64) && text != strconv.FormatFloat(w.at, 'f', 0, 64)
}

// A meaning is the part of a value that survives the conversions of stores and drivers.
type meaning struct {
	cell, element int32
	kind          string  // "number", "time", or the JSON of a string in lower case, without padding.
	at            float64 // The number, or the time in seconds.
	precision     float64 // A column of a coarser type changes at by less than this.
}

func (m meaning) compare(other meaning) int {
	return cmp.Or(cmp.Compare(m.cell, other.cell), cmp.Compare(m.kind, other.kind),
		cmp.Compare(m.at, other.at), cmp.Compare(m.element, other.element))
}

// mayRoundTo includes a float32, which drivers return exactly, or with its fewest digits.
func (m meaning) mayRoundTo(at float64) bool {
	exact := float64(float32(m.at))
	short, _ := strconv.ParseFloat(strconv.FormatFloat(exact, 'g', -1, 32), 64)
	return math.Abs(m.at-at) < m.precision || at == exact || at == short
}

var decimalNumber = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d+)?$`)

func (t *transactions) meaningOf(c search.Content, element int32) meaning {
	m := meaning{cell: c.Cell, element: element, kind: "number"}
	quoted := t.l.text(c.Value)
	text := events.Unquoted([]byte(quoted))
	switch seconds, isTime := events.Seconds(text); {
	case isTime: // A column may keep only the date, in another zone.
		m.kind, m.at, m.precision = "time", float64(seconds), 2*24*60*60
	case text == "true":
		m.at = 1
	case text == "false":
	case decimalNumber.MatchString(text):
		m.at, _ = strconv.ParseFloat(text, 64) // It is infinite if it is too large.
		if m.at != math.Trunc(m.at) {
			m.precision = 1
		}
	default:
		m.kind = strings.ToLower(strings.TrimRight(quoted, ` "`))
	}
	return m
}
