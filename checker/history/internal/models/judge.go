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
	return h.InTime(func() search.Result { return judgeReadings(h, budget) })
}

// judgeKnown answers Unknown if the verdict depends on how the system began, and the history does
// not say how. For example, the first read answers 7, and no operation has written 7.
func judgeKnown(h *search.History, budget int) search.Result {
	if s := SourceOf(h); s != nil && s.Model.HasRule() {
		return byRule(s)
	}
	if s := SourceOf(h); !Succeeded(h) && s != nil && s.unknownReads > 0 {
		return search.Result{Stuck: -1, Reason: s.unchecked()}
	} else if !Succeeded(h) {
		return search.Result{Stuck: -1, Reason: "no operation succeeded, so nothing was checked"}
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
			r.Reason = "nothing was read, so the pass is vacuous"
		}
		return r
	case mc.Violated:
	}
	if SourceOf(h).unopened {
		return search.Result{
			Steps: r.Steps, Stuck: -1, Reason: "the reads do not determine the initial balances: give " +
				"them in an \"open\" event, or with --initial",
		}
	}
	if other, ok := openedOtherwise(h, r, budget); ok {
		return search.Result{Steps: r.Steps, Stuck: -1, Reason: fmt.Sprintf(
			"the verdict depends on the initial value, which line %d may have read: pass --initial %s or "+
				"--initial null", other.line, SourceOf(h).initialFlag(other))}
	}
	return r
}

// unchecked says why a history whose reads were all left out shows nothing.
func (s *Source) unchecked() string {
	if s.unknownReads > 0 {
		return "every read returned nil or no result, so nothing was checked: pass --nil absent if nil " +
			"means that the register was empty"
	}
	return "no read succeeded, so nothing was checked"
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
	r := quickThenSearch(h, budget)
	// Most histories need little of the search for an order of the writes, or are easier for the exact
	// checkers. So that search gets the larger budget of a long history only now.
	levels := search.LevelsOf(r)
	if levels != nil && levels.Doubt == "" && h.Budget(budget) > budget &&
		levels.Verdict(min(levels.Holds+1, isolation.StrictSerializable)) == mc.Unknown {
		again := Table[SourceOf(h).Model].Quick(h, h.Budget(budget))
		if r.Verdict == mc.Unknown && again.Verdict != mc.Unknown {
			return h.JudgedBy(again.Checked, again)
		}
		r = search.WithLevels(r, withStrongest(search.LevelsOf(again), r.Verdict))
	}
	if r.Verdict == mc.Unknown && levels != nil && levels.Doubt == "" {
		r.Reason = search.OutOfOrders
	}
	return r
}

// quickThenSearch asks the checker of the model, and the exact checkers if it does not know.
func quickThenSearch(h *search.History, budget int) search.Result {
	r := Table[SourceOf(h).Model].Quick(h, budget)
	if r.Verdict == mc.Unknown {
		levels := search.LevelsOf(r)
		if r = h.Search(budget); r.Verdict == mc.Unknown && SourceOf(h).Model == ModelBank &&
			!SourceOf(h).unopened {
			r.Reason += "; however, every read of all accounts has the right total"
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
