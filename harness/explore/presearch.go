package explore

import (
	"errors"

	"paxoscommit/checker/mc"
)

// A glance is a short exploration without the reductions that need all parts to be worked out. Most
// bugs show soon in it. And a bug can let a node come to so many parts that it takes longer to work
// them out than to visit every state. For example, an acceptor that breaks its promises accepts
// ballots in any order, and each order gives another log.
//
// When the parts take this much memory, the work on them rests for a glance at this many states.
// Both limits are counts and not times, so that the result is the same on every machine. If a
// glance finds a violation, the exploration ends there. If the last glance has visited all states,
// it ends there too.
var presearches = [...]struct{ bytes, states uint64 }{
	{1 << 26, 1 << 13}, // 12,000 parts: costs a twentieth of what they did
	{3 << 27, 1 << 19}, // 75,000 parts: of ladder.txt only the largest world has more
}

// presearcher takes glances at a world while its parts are worked out.
type presearcher struct {
	cfg     *Config
	options mc.Options
	done    int     // glances
	report  *Report // of the glance that ended the exploration, or nil
	err     error
}

// progress is mc.Options.Progress for the work on the parts. It stops that work when a glance has
// ended the exploration.
func (g *presearcher) progress(p mc.Progress) (stop bool) {
	if g.done < len(presearches) && p.Bytes >= presearches[g.done].bytes {
		g.done++
		g.presearch(p.Bytes, presearches[g.done-1].states)
	}
	return g.report != nil || g.err != nil || g.options.Progress != nil && g.options.Progress(p)
}

// presearch explores up to so many states, in the memory that the parts leave. One worker finds the
// shortest way to a violation.
func (g *presearcher) presearch(held, states uint64) {
	o := g.options
	o.Workers = 1
	if o.MaxStates == 0 || o.MaxStates > states {
		o.MaxStates = states
	}
	if o.MaxBytes > 0 {
		o.MaxBytes -= held
	}
	if o.Progress != nil {
		o.Progress = func(p mc.Progress) bool {
			return g.options.Progress(mc.Progress{Bytes: held + p.Bytes})
		}
	}
	r, err := emptyModel(g.cfg).explore(o)
	switch {
	case errors.Is(err, ErrTooLarge): // but it may not be with all reductions
	case err != nil:
		g.err = err
	case r.Limit == mc.NoLimit && (r.Schedule != nil || g.done == len(presearches)):
		g.report = r
	}
}
