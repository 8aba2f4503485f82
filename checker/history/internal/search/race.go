package search

import (
	"paxoscommit/checker/mc"
)

const (
	// porcupineShare is the cost of a Porcupine step, in steps of the other checkers.
	porcupineShare = 5
	// minSteps is the least budget of a confirming or explaining search.
	minSteps = 20_000

	outOfSteps = "the step budget ran out"
	outOfSpace = "the search exceeded its memory limit (too many concurrent orders), so a larger " +
		"budget does not help"
)

// A Meter counts the steps of a checker. The checker decrements left, and polls canContinue.
type Meter struct {
	left  int
	given int
	ended func() bool // Reports whether the deadline has passed; nil without one.
}

// NewMeter returns a meter with a budget of steps.
func NewMeter(steps int) *Meter { return &Meter{left: steps, given: steps} }

// meter returns a meter that also stops at the deadline of the history.
func (h *History) meter(steps int) *Meter {
	m := NewMeter(steps)
	if h.ctx != nil && h.ctx.Done() != nil {
		m.ended = h.ended
	}
	return m
}

// canContinue reports whether steps and time remain. Once false, it stays false.
func (m *Meter) goesOn() bool { return m.left >= 0 && (m.ended == nil || !m.ended()) }

func (m *Meter) spent() int { return m.given - max(m.left, 0) }

// A Checker checks one partition.
type Judge struct {
	Name string
	run  func(*History, *Meter) Result
}

// Check checks a partition within budget steps, and also returns the checker's name.
func (j Judge) Check(p *History, budget int) (Result, string) {
	m := p.meter(budget)
	r := j.run(p, m)
	r.Steps = m.spent()
	return r, j.Name
}

// DirectChecker returns the direct checker.
func DirectJudge() Judge { return Judge{"direct", (*History).direct} }

// PorcupineChecker returns the Porcupine library as a checker.
func PorcupineJudge() Judge { return Judge{"porcupine", (*History).porcupine} }

// ZonesChecker returns the zone algorithm.
func ZonesJudge() Judge { return Judge{"zones", (*History).Zones} }

// Checkers returns all checkers.
func Judges() []Judge { return []Judge{DirectJudge(), PorcupineJudge(), ZonesJudge()} }

// manyOps is the length from which the zone algorithm runs first. On shorter histories the direct
// checker is as fast, and its counterexample has more context.
const manyOps = 1000

// runCheckers runs the checkers in turn on a partition, until one reaches a verdict. The first
// round uses a fraction of the budget, which is enough for most histories.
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
