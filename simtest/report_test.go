package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// The announcement takes away the budget, so the plan stays whole only if it comes first.
func TestFailureIsAnnouncedBeforeItIsMinimized(t *testing.T) {
	var notes strings.Builder
	search := func(t *testing.T, server func(*Host) error) error {
		t.Helper()
		notes.Reset()
		o := Options{Runs: 1, Faults: []string{"crash"}, Length: time.Second}
		return find(t, o, system(server, "next"), func(c *campaign) {
			c.notes = writerFunc(func(p []byte) (int, error) {
				c.shrinkRuns, c.replays = 0, 0
				return notes.Write(p)
			})
		})
	}
	t.Run("failure", func(t *testing.T) {
		err := search(t, func(h *Host) error {
			h.w.Errorf("bug")
			return correct(h)
		})
		require.ErrorContains(t, err, "failed in 0 of 0 replays")
		require.ErrorContains(t, err, "0 faults and every request")
		require.Equal(t, t.Name()+": seed 1; found a violation, minimizing it\n", notes.String())
	})
	t.Run("pass", func(t *testing.T) {
		require.NoError(t, search(t, correct))
		require.Empty(t, notes.String())
	})
}
