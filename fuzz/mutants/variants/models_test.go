package variants

import (
	"errors"
	"runtime"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/protocol"

	"github.com/stretchr/testify/require"
)

func TestCheckExploresSmallModelsWithinItsFaults(t *testing.T) {
	p := TwoPhase{LosesCommit: true}
	o := fuzz.Options{RMs: 1, Faults: fuzz.Drops | fuzz.Duplicates | fuzz.Refusals}
	r := check(p, o, 1000)
	require.False(t, r.HasFailed, r.Text)
	if testing.Short() {
		require.Contains(t, r.Text, "small models: not checked, because of -short")
		return
	}
	require.Contains(t, r.Text, "small models: 2 of 2 hold")
	require.NotContains(t, r.Text, "none holds with")
	require.Regexp(t, ` incomplete; none holds with .* or liveness; \S+count of tm1 .* cap it`,
		check(TwoPhase{Statistics: true}, fuzz.Options{}, 2000).Text)
}

// duplicated has an invariant that only more duplicates than any random run has can violate.
type duplicated struct{ TwoPhase }

func (duplicated) Invariant(machines []core.Machine) error {
	for _, c := range protocol.States[*coordinator](machines) {
		if c.count > 12 && c.votes == (core.Votes{}) {
			return errors.New("too many requests")
		}
	}
	return nil
}

func TestCheckReportsTheViolationOfASmallModel(t *testing.T) {
	if testing.Short() {
		t.Skip("Check explores no model")
	}
	o := fuzz.Options{RMs: 1, Faults: fuzz.Drops | fuzz.Duplicates}
	r := check(duplicated{TwoPhase{Statistics: true}}, o, 2000)
	require.Contains(t, r.Text, "too many requests\nmodel rms=1; ")
	fuzz.Regress(t, r.Schedule(), duplicated{})
}

// With a second processor the models are explored beside the campaign, and either may end first.
func TestReportDoesNotDependOnTheProcessors(t *testing.T) {
	if testing.Short() {
		t.Skip("Check explores no model")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	lossy := fuzz.Options{RMs: 1, Faults: fuzz.Drops | fuzz.Duplicates}
	for _, c := range []struct {
		protocol core.Protocol
		options  fuzz.Options
		want     string
	}{
		{TwoPhase{}, lossy, "all properties hold"},
		{duplicated{TwoPhase{Statistics: true}}, lossy, "\nmodel rms=1; "},
		{refactored{bug: unloggedOutcome}, fuzz.Options{}, "\nseed 1, run "}, // both find it
	} {
		runtime.GOMAXPROCS(1)
		alone := check(c.protocol, c.options, 2000).Text
		require.Contains(t, alone, c.want)
		for _, processors := range []int{2, 4} {
			runtime.GOMAXPROCS(processors)
			require.Equal(t, alone, check(c.protocol, c.options, 2000).Text)
		}
	}
}
