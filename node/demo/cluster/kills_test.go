package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxoscommit/checker"

	"github.com/stretchr/testify/require"
)

func TestCourseNodeHoldsThroughKills(t *testing.T) {
	t.Parallel()
	c := config(t, build(t))
	c.Kills = 5
	holds(t, c, RunCourse)
}

// Each case builds the node with a mutant, which RunCourse must detect.
func TestRunCourseDetectsMutants(t *testing.T) {
	if testing.Short() {
		t.Skip("builds three programs with mutants")
	}
	t.Parallel()
	for _, tc := range []struct {
		name, file, old, mutated string
		want                     []checker.Property
	}{
		{
			"messages about earlier incarnations are dropped", "internal/course/deployment.go",
			"if t != nil && !p.watch(t, m) {", "if t == nil || !p.watch(t, m) {",
			[]checker.Property{checker.NonBlocking},
		},
		{
			"the names of accounts are not in the log", "internal/course/names.go",
			"n.log.Append(text)", `if e.Account == "" { n.log.Append(text) }`,
			// Money moves between the wrong accounts, or their locks stay.
			[]checker.Property{checker.History, checker.NonBlocking},
		},
		{
			"no message waits for the log", "../../core/driver/node.go",
			"if n.IsSynced() {", "if n.Durable >= 0 {",
			[]checker.Property{checker.Durability},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			path, err := filepath.Abs(filepath.Join("..", tc.file))
			require.NoError(t, err)
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(text), tc.old))
			wrong := filepath.Join(t.TempDir(), "wrong.go")
			require.NoError(t, os.WriteFile(wrong,
				[]byte(strings.Replace(string(text), tc.old, tc.mutated, 1)), 0o666))
			overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{path: wrong}})
			require.NoError(t, err)
			list := filepath.Join(t.TempDir(), "overlay.json")
			require.NoError(t, os.WriteFile(list, overlay, 0o666))

			c := config(t, build(t, "-overlay", list))
			c.Command = append(c.Command, "--slow-disk", "20ms")
			c.Kills, c.Patience = 100, 5*time.Second
			r, err := RunCourse(t.Context(), c)
			require.NoError(t, err)
			require.Equal(t, checker.Violated, r.Verdict)
			require.Contains(t, tc.want, r.Violation.Property, r.Violation.Detail)
		})
	}
}
