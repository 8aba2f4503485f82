package paxoscommit_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
)

var update = flag.Bool("update", false, "rewrite the transcripts of the scenarios")

// TestScenarios replays the scenarios of the paper, and compares each step with the golden
// transcript beside the schedule.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/scenarios/*.schedule")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	protocols := []core.Protocol{paxoscommit.Protocol{}, paxoscommit.Protocol{Faster: true}}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".schedule"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			s, err := harness.ParseSchedule(file, bytes.NewReader(text), protocols)
			require.NoError(t, err)
			var told bytes.Buffer
			r := harness.Narrate(&told, s)
			require.True(t, r.Passed(), "%v", r)
			beside := strings.TrimSuffix(file, ".schedule") + ".txt"
			if *update {
				require.NoError(t, os.WriteFile(beside, told.Bytes(), 0o666))
			}
			want, err := os.ReadFile(beside)
			require.NoError(t, err)
			require.Equal(t, string(want), told.String(), "if the change is right, run: make generate")
		})
	}
}
