package variants

import (
	"os"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"

	"github.com/stretchr/testify/require"
)

func storedLiveness(t *testing.T, name string) string {
	t.Helper()
	const dir = "../../../compat/testdata/schedules/liveness/"
	text, err := os.ReadFile(dir + name + ".schedule")
	require.NoError(t, err)
	return string(text)
}

// fuzz.Check printed the failing schedules, in formats 11 and 12. They stand for the tests that
// users have pasted.
func TestStoredSchedulesOfTheLivenessPhaseKeepTheirVerdict(t *testing.T) {
	const outage, livelock = "unavailable after faults stopped", "messages never cease"
	for name, c := range map[string]struct {
		buggy, fixed core.Protocol
		want         string
	}{
		"20938615/commits-again": {gated{suspectsForever: true}, gated{}, outage},
		"20938615/livelock":      {TwoPhase{Bounces: true}, TwoPhase{}, livelock},
		"7b27ef2c/commits-again": {gated{suspectsForever: true}, gated{}, outage},
		"7b27ef2c/livelock":      {TwoPhase{Bounces: true}, TwoPhase{}, livelock},
		"7b27ef2c/late-outage":   {gated{leaksPool: 30}, gated{}, "(30 committed first)"},
	} {
		t.Run(name, func(t *testing.T) {
			text := storedLiveness(t, name)
			r := regress(text, c.buggy)
			require.True(t, isRed(r), r.Text)
			require.Contains(t, r.Text, c.want)
			fuzz.Regress(t, text, c.fixed)
		})
	}
	fuzz.Regress(t, storedLiveness(t, "20938615/abort-with-registrar"))
}
