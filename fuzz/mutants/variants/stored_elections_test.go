package variants

import (
	"os"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"

	"github.com/stretchr/testify/require"
)

// fuzz.Check printed these schedules in format 10. They stand for the tests that users have pasted,
// so leased and election must keep their messages and timers.
func TestStoredSchedulesWithAnElectionKeepTheirVerdict(t *testing.T) {
	const dir = "../../../compat/testdata/schedules/election/cd33b243/"
	for name, c := range map[string]struct {
		buggy, fixed core.Protocol
		want         string
	}{
		"anyone-renews":     {leased{anyoneRenews: true}, leased{}, "liveness violation"},
		"overwrites":        {leased{overwrites: true}, leased{}, "atomicity violation"},
		"renews-but-aborts": {leased{renewsButAborts: true}, leased{}, "in a row abort"},
		"commits-late": {
			TwoPhase{Elects: true, CommitsLate: true}, TwoPhase{Elects: true}, "Validity",
		},
	} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(dir + name + ".schedule")
			require.NoError(t, err)
			require.Contains(t, string(text), "paxoscommit schedule 10\n")
			r := regress(string(text), c.buggy)
			require.True(t, isRed(r), r.Text)
			require.Contains(t, r.Text, c.want)
			fuzz.Regress(t, string(text), c.fixed)
		})
	}
}
