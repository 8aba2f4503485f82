package lastresource_test

import (
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/harness"

	"github.com/stretchr/testify/require"
)

// TestScenarios replays the schedules in testdata/scenarios. Run paxoscommit replay on one to see
// it.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/scenarios/*.schedule")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.Open(file)
		require.NoError(t, err)
		s, err := harness.ParseSchedule(file, text, []core.Protocol{lastresource.Protocol{}})
		require.NoError(t, err)
		require.NoError(t, text.Close())
		require.True(t, harness.Replay(s).Passed(), "%v", harness.Replay(s))
	}
}
