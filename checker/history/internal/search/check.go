package search

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/mc"
)

// ErrDisagree is the error of two checkers that gave different answers: one of them is wrong, so
// neither answer may be used.
var ErrDisagree = errors.New("history: internal error: two checkers disagree")

// A Result is the answer to whether a history is linearizable.
type Result struct {
	Verdict   mc.Verdict
	Steps     int    // What the answer cost.
	Reason    string // Why the verdict is Unknown, or why it says little; else empty.
	Checked   string // Which checkers established the verdict.
	Confirmed string // Which others came to the same verdict; empty if they did not come to an end.

	// If the history is violated, Prefix is the longest order of operations before the return of
	// Stuck, and Stuck is the operation that has no place after it. Numbers count the operations as
	// they were passed, or the invocations in the file, from 0. Prefix leaves out operations that
	// share no cells with Stuck, because they cannot matter. Stuck is -1 if it is not known.
	Prefix []int
	Stuck  int
	State  string // What Stuck met after Prefix, in words; empty for a Bank.

	// Why argues for a violation in sentences, if the checker that found it has no prefix to show, and
	// About has the operations that it is about.
	Why   []string
	About []int

	isolation *isolation.Result // The levels that transactions reach; nil if they were not judged.

	Judged []Judged
}

// Judged says which checker judged a part of a history, and in how many steps.
type Judged struct {
	Part  *History
	By    string
	steps int
}

// JudgedBy is the result that a checker without a search came to.
func (h *History) JudgedBy(name string, r Result) Result {
	r.Checked, r.Judged = name, []Judged{{h, name, r.Steps}}
	return r
}

// AfterZones adds to a result the operations that the checker by zones has judged before, while the
// file was read.
func AfterZones(r Result, before int) Result {
	r.Steps += before
	if r.Verdict == mc.Holds {
		r.Checked = checkers(append([]Judged{{By: ZonesJudge().Name}}, r.Judged...))
		r.Judged = nil // No other checker can look at what was left out.
	}
	return r
}

// ViolatedPart returns the part of a history that a violation was found in.
func ViolatedPart(r Result) *History { return r.Judged[0].Part }

// LevelsOf returns the isolation levels that transactions reach; nil if they were not judged.
func LevelsOf(r Result) *isolation.Result { return r.isolation }

// WithLevels adds the isolation levels that transactions reach.
func WithLevels(r Result, levels *isolation.Result) Result {
	r.isolation = levels
	return r
}

// Budget returns how many steps a checker may take: budget, and as many for every 20,000
// operations.
func (h *History) Budget(budget int) int {
	shares := 1 + len(h.Ops)/20_000
	return min(budget, math.MaxInt/shares) * shares
}

// Search lets the exact checkers judge each part.
func (h *History) Search(budget int) Result {
	r := h.EachPart(h.Budget(budget), (*History).inTurn)
	if r.Verdict == mc.Violated && r.Stuck < 0 {
		r = r.Judged[0].Part.withOrder(r)
	}
	return r
}

// Confirm lets another checker judge what Judge has judged, within as many steps as that took, or a
// few thousand. The error is ErrDisagree if it comes to another verdict; then the verdict is
// Unknown.
func (h *History) Confirm(r Result) (Result, error) {
	if r.Verdict == mc.Unknown {
		return r, nil
	}
	var err error
	again, ok := Within(h, func() (again Result) {
		again, err = h.confirm(r)
		return again
	})
	if !ok {
		return r, nil
	}
	return again, err
}

func (h *History) confirm(r Result) (Result, error) {
	var confirmed []Judged
	for _, j := range r.Judged {
		second := PorcupineJudge()
		if j.By != DirectJudge().Name {
			second = DirectJudge()
		}
		budget := max(minSteps, j.steps)
		if budget < 2*len(j.Part.Ops) {
			return r, nil // It would not come to the end.
		}
		again := j.Part.EachPart(budget, second.Check)
		r.Steps += again.Steps
		switch again.Verdict {
		case mc.Unknown:
			return r, nil
		case r.Verdict:
			confirmed = append(confirmed, Judged{By: second.Name})
			if r.Verdict == mc.Violated && r.Stuck < 0 {
				found := again.Judged[0].Part.withOrder(again)
				r.Prefix, r.Stuck, r.State = found.Prefix, found.Stuck, found.State
			}
		default:
			return Result{Steps: r.Steps, Stuck: -1}, fmt.Errorf("%w: %v by %s, and %v by %s",
				ErrDisagree, r.Verdict, j.By, again.Verdict, second.Name)
		}
	}
	r.Confirmed = checkers(confirmed)
	return r, nil
}

// checkers lists the checkers of parts, each once.
func checkers(parts []Judged) string {
	var all []string
	for _, j := range parts {
		if !slices.Contains(all, j.By) {
			all = append(all, j.By)
		}
	}
	return strings.Join(all, " or ")
}

// EachPart judges the parts one after the other, within budget steps in all. judge also returns the
// name of the checker that told the verdict.
func (h *History) EachPart(budget int, judge func(*History, int) (Result, string)) Result {
	total := Result{Verdict: mc.Holds, Stuck: -1}
	for _, p := range h.Parts() {
		r, by := judge(p, budget-total.Steps)
		this := Judged{p, by, r.Steps}
		total.Steps += r.Steps
		if r.Verdict == mc.Violated {
			if r.Judged != nil {
				this.Part = r.Judged[0].Part
			}
			r.Steps, r.Checked, r.Judged = total.Steps, by, []Judged{this}
			return r
		}
		total.Judged = append(total.Judged, this)
		if r.Verdict == mc.Unknown {
			total.Verdict, total.Reason = mc.Unknown, r.Reason
		}
	}
	if total.Verdict == mc.Holds {
		total.Checked = checkers(total.Judged)
	}
	return total
}
