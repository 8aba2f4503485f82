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
func TestPlays(t *testing.T) {
	plays, err := filepath.Glob("testdata/plays/*.schedule")
	require.NoError(t, err)
	require.NotEmpty(t, plays)
	for _, play := range plays {
		text, err := os.Open(play)
		require.NoError(t, err)
		s, err := harness.ParseSchedule(play, text, []core.Protocol{lastresource.Protocol{}})
		require.NoError(t, err)
		require.NoError(t, text.Close())
		require.True(t, harness.Replay(s).Passed(), "%v", harness.Replay(s))
	}
}
