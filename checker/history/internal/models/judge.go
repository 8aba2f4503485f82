package models

import (
	"cmp"
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/mc"
)

// Check judges the history and has the verdict confirmed: Judge, and then Confirm.
func Check(h *search.History, budget int) (search.Result, error) {
	r, err := h.Confirm(Judge(h, budget))
	if h.User != nil {
		if wrong := h.User.Wrong.Load(); wrong != nil {
			return search.Result{Steps: r.Steps, Stuck: -1}, *wrong
		}
	}
	return r, err
}

// Judge returns the first verdict that a checker comes to, as history.History.Judge says.
func Judge(h *search.History, budget int) search.Result {
	return h.InTime(func() search.Result { return judgeMeanings(h, budget) })
}

// judgeMeanings answers Unknown if a violation depends on what a log does not say clearly. For
// example, an unknown field may be the key.
func judgeMeanings(h *search.History, budget int) search.Result {
	r, s := judgeTimes(h, budget), SourceOf(h)
	if r.Verdict != mc.Violated || s == nil || s.file == nil {
		return r
	}
	for _, meaning := range s.file.Meanings(s.Model.txns()) {
		l := Loader{Source: Source{initial: s.initial}}
		l.Assume = s.Assume
		if l.become(s.Model) != nil || s.file.Mean(meaning, &l) != nil {
			continue
		}
		other, err := l.History()
		if err == nil && judgeKnown(other.InTimeOf(h), budget).Verdict == mc.Holds {
			levels := search.LevelsOf(r)
			if levels != nil { // What holds does so with both meanings.
				levels = &isolation.Result{Holds: levels.Holds, Doubt: meaning.Doubt}
			}
			return search.WithLevels(search.Result{Steps: r.Steps, Stuck: -1, Reason: meaning.Doubt}, levels)
		}
	}
	return r
}

// judgeTimes answers Unknown if the file does not say when each operation ran, and the verdict
// depends on it.
func judgeTimes(h *search.History, budget int) search.Result {
	r := judgeKnown(h, budget)
	s := SourceOf(h)
	if s == nil || s.other == nil || r.Verdict == mc.Unknown ||
		r.Verdict == mc.Violated && s.file.Widest() {
		return r
	}
	other := judgeKnown(s.other.InTimeOf(h), budget)
	if other.Verdict == r.Verdict {
		return r
	}
	if r.Verdict == mc.Violated {
		r = other
	}
	reason := other.Reason
	if other.Verdict != mc.Unknown {
		reason = s.file.Doubt()
	}
	levels := search.LevelsOf(r)
	if levels != nil { // All but the strongest one have nothing to do with time.
		all := *levels
		all.Holds = min(all.Holds, isolation.Serializable)
		levels = &all
	}
	return search.WithLevels(search.Result{Steps: r.Steps, Stuck: -1, Reason: reason}, levels)
}

// judgeKnown answers Unknown if the verdict depends on how the system began, and the history does
// not say how. For example, the first read answers 7, and no operation has written 7.
func judgeKnown(h *search.History, budget int) search.Result {
	if s := SourceOf(h); s != nil && s.Model.HasRule() {
		return byRule(s)
	}
	if !Succeeded(h) {
		return search.Result{Stuck: -1, Reason: "no operation succeeded, so nothing was judged"}
	}
	r := judge(h, budget)
	if SourceOf(h) == nil {
		return r
	}
	if doubt := SourceOf(h).doubt(); doubt != "" {
		r = doubted(r, doubt)
	}
	switch r.Verdict {
	case mc.Unknown:
		return r
	case mc.Holds:
		if !SourceOf(h).saw {
			r.Reason = "nothing was read, so no answer could be wrong"
		}
		return r
	case mc.Violated:
	}
	if SourceOf(h).unopened {
		return search.Result{
			Steps: r.Steps, Stuck: -1, Reason: "the reads do not show with which balances the accounts " +
				"opened: say it in an open line, or by --initial",
		}
	}
	if other, ok := openedOtherwise(h, r, budget); ok {
		return search.Result{Steps: r.Steps, Stuck: -1, Reason: fmt.Sprintf(
			"it depends on what there was at first, which line %d may have read: say it by --initial %s, "+
				"or null", other.line, events.Clip(SourceOf(h).text(other.value), events.ShortText))}
	}
	return r
}

// doubted returns the result if the assumed first values may be a mistake of the system. Then
// neither the history nor any isolation level is known to hold.
func doubted(r search.Result, doubt string) search.Result {
	levels := search.LevelsOf(r)
	if levels != nil {
		all := *levels
		all.Holds, all.Doubt = 0, doubt
		levels = &all
	}
	if r.Verdict == mc.Holds {
		r = search.Result{Steps: r.Steps, Stuck: -1, Reason: doubt}
	}
	return search.WithLevels(r, levels)
}

func judge(h *search.History, budget int) search.Result {
	if SourceOf(h) == nil || Table[SourceOf(h).Model].Quick == nil || h.Whole != nil {
		r := h.Search(budget)
		if SourceOf(h) != nil && SourceOf(h).Pruned > 0 {
			r = search.AfterZones(r, SourceOf(h).Pruned)
		}
		return r
	}
	r := Table[SourceOf(h).Model].Quick(h)
	if r.Verdict == mc.Unknown {
		levels := search.LevelsOf(r)
		if r = h.Search(budget); r.Verdict == mc.Unknown && SourceOf(h).Model == ModelBank &&
			!SourceOf(h).unopened {
			r.Reason += "; but each read of all accounts adds up"
		}
		return search.WithLevels(r, withStrongest(levels, r.Verdict))
	}
	return h.JudgedBy(cmp.Or(r.Checked, "monitor"), r)
}

// Succeeded reports whether there is an operation that surely took effect.
func Succeeded(h *search.History) bool {
	switch {
	case SourceOf(h) != nil:
		return SourceOf(h).Counts[events.OK] > SourceOf(h).unknownReads
	case h.User != nil:
		return slices.Contains(h.User.Open, false)
	default:
		return true
	}
}

// An argument for a violation has sentences, which are strings, and the operations that they are
// about.
type argument []any

// quickResult is the answer of a checker without a search, with why the history is violated.
func quickResult(h *search.History, why argument) search.Result {
	r := search.Result{Verdict: mc.Holds, Steps: len(h.Ops), Stuck: -1}
	for _, reason := range why {
		r.Verdict = mc.Violated
		if o, ok := reason.(*search.Operation); ok {
			r.About = append(r.About, o.ID)
			reason = "  " + Describe(h, o.ID)
		}
		r.Why = append(r.Why, reason.(string))
	}
	return r
}
