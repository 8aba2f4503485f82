package search

import (
	"paxoscommit/checker/mc"
)

const (
	// porcupineShare is how many steps of the others take as long as one of porcupine.
	porcupineShare = 5
	// minSteps is how many steps a checker may always take, because it is not worth saving so few.
	minSteps = 20_000

	outOfSteps = "the step budget ran out"
	outOfSpace = "the search exceeded its memory limit (too many concurrent orders), so a larger " +
		"budget does not help"
)

// A Meter counts the steps of a checker. The checker lowers left by what it does, and asks goesOn
// now and then.
type Meter struct {
	left  int
	given int
	ended func() bool // Whether the time is over; nil if there is no limit.
}

// NewMeter returns a meter for so many steps.
func NewMeter(steps int) *Meter { return &Meter{left: steps, given: steps} }

// meter returns a meter that also ends when the time of the history is over.
func (h *History) meter(steps int) *Meter {
	m := NewMeter(steps)
	if h.ctx != nil && h.ctx.Done() != nil {
		m.ended = h.ended
	}
	return m
}

// goesOn reports whether the checker may go on. After false it always answers false.
func (m *Meter) goesOn() bool { return m.left >= 0 && (m.ended == nil || !m.ended()) }

func (m *Meter) spent() int { return m.given - max(m.left, 0) }

// A Judge is a checker of histories of one part.
type Judge struct {
	Name string
	run  func(*History, *Meter) Result
}

// Check lets one checker judge a part within budget steps.
func (j Judge) Check(p *History, budget int) (Result, string) {
	m := p.meter(budget)
	r := j.run(p, m)
	r.Steps = m.spent()
	return r, j.Name
}

// DirectJudge is the direct checker.
func DirectJudge() Judge { return Judge{"direct", (*History).direct} }

// PorcupineJudge is the porcupine library.
func PorcupineJudge() Judge { return Judge{"porcupine", (*History).porcupine} }

// ZonesJudge is the checker of values that are written once.
func ZonesJudge() Judge { return Judge{"zones", (*History).Zones} }

// Judges returns all checkers.
func Judges() []Judge { return []Judge{DirectJudge(), PorcupineJudge(), ZonesJudge()} }

// manyOps is the length from which zones go first. The direct checker judges shorter histories,
// since it is as fast there, and an explanation has more of the surroundings.
const manyOps = 1000

// inTurn lets one checker after the other judge a part, until one knows the verdict. First each
// gets a small part of the budget, as most histories need no more.
func (h *History) inTurn(budget int) (r Result, by string) {
	judges := []Judge{DirectJudge(), ZonesJudge(), PorcupineJudge()}
	if len(h.Ops) > manyOps {
		judges = []Judge{ZonesJudge(), DirectJudge(), PorcupineJudge()}
	}
	spent, reason := 0, outOfSpace
	for _, steps := range [...]int{min(budget, max(budget/50, len(h.Ops)+1)), budget} {
		for _, j := range judges {
			if j.Name == PorcupineJudge().Name {
				steps /= porcupineShare
			}
			if r, by = j.Check(h, steps); r.Verdict != mc.Unknown {
				return r, by
			}
			spent = max(spent, r.Steps)
			if r.Reason == outOfSteps && steps >= budget/porcupineShare {
				reason = outOfSteps
			}
		}
	}
	return Result{Reason: reason, Steps: spent, Stuck: -1}, ""
}
