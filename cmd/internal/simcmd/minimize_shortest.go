package simcmd

import (
	"context"
	"errors"
	"fmt"

	"paxoscommit/checker/mc"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
	"paxoscommit/internal/cli"
)

var (
	errMaybeShorter = errors.New("unknown: there may be a shorter schedule")
	errInterrupted  = fmt.Errorf("%w: interrupted", errMaybeShorter)
)

// shortest returns the shortest schedule that violates the same property in the same model with the
// same faults, which may be s. With errMaybeShorter it returns s.
func shortest(
	ctx context.Context, s *harness.Schedule, maxStates uint64,
) (*harness.Schedule, error) {
	c, err := explore.ConfigOf(s)
	if err != nil {
		return s, fmt.Errorf("%w: %w", errMaybeShorter, err)
	}
	c.Unreduced = true
	// No longer run matters, so a log or a term that grows without bound is no obstacle. Liveness
	// needs every state.
	depth := harness.Replay(s).Steps + 1
	if c.NonBlocking {
		depth = 0
	}
	memory := newMemoryGuard()
	r, err := explore.Explore(c, mc.Options{
		Workers: 1, MaxStates: maxStates, MaxDepth: depth, MaxBytes: defaultMemoryMB << 20,
		Progress: func(mc.Progress) bool { return ctx.Err() != nil || memory.isExhausted() },
	})
	switch {
	case errors.Is(err, explore.ErrConfig), errors.Is(err, explore.ErrTooLarge):
		return s, fmt.Errorf("%w: %w", errMaybeShorter, err)
	case err != nil:
		return nil, err
	case r.Schedule == nil && ctx.Err() != nil:
		return s, errInterrupted
	case r.Schedule == nil && memory.err != nil:
		return s, fmt.Errorf("%w: %w", errMaybeShorter, memory.err)
	case r.Schedule == nil:
		return s, fmt.Errorf("%w: no violation in the first %s states", errMaybeShorter,
			cli.Comma(r.Distinct))
	case r.Violation.Property != s.Expect:
		return s, fmt.Errorf("%w: %v is violated sooner, in %d steps", errMaybeShorter,
			r.Violation.Property, len(r.Schedule.Actions))
	case len(r.Schedule.Actions) < len(s.Actions):
		return r.Schedule, nil
	default:
		return s, nil
	}
}
