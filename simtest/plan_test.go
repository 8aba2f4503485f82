package simtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRequestBesideEveryRequest(t *testing.T) {
	forgetful := system(func(h *Host) error {
		n := 0
		return serve(h, func(string) (int, error) {
			n++
			return n, nil
		})
	}, "next")
	for name, tc := range map[string]struct{ steps, want string }{
		"after":   {"crash server at 2s for 1s; every request; alice #40", "Illegal"},
		"before":  {"crash server at 2s for 1s; alice #40; every request", "Illegal"},
		"unsent":  {"alice #9000; every request", `step "alice #9000" of the plan did not happen`},
		"unknown": {"bob #1; every request", `the plan names "bob"`},
		"sent":    {"every request; alice #1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			err := replayed(t, Options{Model: counter}, tc.steps, forgetful)
			if tc.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.want)
			}
		})
	}
}

// Two steps without a semicolon are a syntax error, or name an event that a replay will miss.
func TestMissingSemicolonDropsNoStep(t *testing.T) {
	const day = "seed 7 on 2026-01-31"
	steps := []string{
		"crash a at 1s", "cut a b at 1s for 2s", "crash a in sync a #2",
		"crash a in sync a #2 after 1s for 2s", "alice #3", "every request",
	}
	starts := []string{day, day + "+1s", day + "+1s with overlay"}
	for _, step := range steps {
		starts = append(starts, day+"; "+step)
	}
	for _, start := range starts {
		for _, step := range steps {
			text := start + "\n" + step
			if p, err := parsePlan(text); err == nil {
				require.Equal(t, strings.Fields(text), strings.Fields(p.String()))
			} else {
				require.ErrorContains(t, err, "semicolon")
			}
		}
	}
}
