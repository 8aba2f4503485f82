package admission

import (
	"math/rand/v2"

	"paxoscommit/core"
	"paxoscommit/harness"
)

const (
	walks     = 400
	walkSteps = 100 // at most, in one walk
)

// Walks samples random walks through the configuration of a model, in which the given number of
// takeover timers may fire too. All walks have the same layout and transactions, so they often
// reach one key in different ways.
func Walks(model *harness.Config, takeovers int) Sampler {
	return func(p core.Protocol, done func() bool) {
		c := *model
		c.Protocol = p
		c.Budget[harness.Drop], c.Budget[harness.Duplicate] = 4, 8 // a model does not bound these
		// A walk wastes most of its timeouts, where the model checker tries every use of them.
		c.Budget[harness.Fire] = 4 * (c.Budget[harness.Fire] + takeovers)
		rng, w := rand.New(rand.NewPCG(1, 1)), &harness.World{}
		for i := 0; i < walks && !done(); i++ {
			w.Reset(&c)
			walk(w, rng)
		}
	}
}

// walk takes random actions. Each walk has its own rate for each fault.
func walk(w *harness.World, rng *rand.Rand) {
	var rarity [harness.NumActionTypes]int
	for _, t := range harness.Faults() {
		rarity[t] = rng.IntN(7)
	}
	var enabled []harness.Action
	for w.Steps() < walkSteps && w.Violation() == nil {
		enabled = w.Enabled(enabled[:0])
		chosen, total := harness.Action{}, 0
		for _, a := range enabled {
			if a.Type == harness.Settle {
				continue
			}
			weight := 64 >> rarity[a.Type]
			total += weight
			if rng.IntN(total) < weight {
				chosen = a
			}
		}
		if total == 0 || w.Apply(chosen) != nil { // quiescent, or interrupted
			return
		}
	}
}
