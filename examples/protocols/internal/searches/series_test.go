package searches

import (
	"flag"
	"testing"

	"example.com/protocols/internal/lab/mdcc"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness/explore"
)

var all = flag.Bool("all", false, "also search with the limits of the command explore")

// Within the limits of Check, only the probe with every fault and liveness finds these mutants.
// The stage default-models runs:
//
//	go test ./internal/searches -v -run TestSeries -all
func TestSeriesFindsMutantsThatNeedSeveralFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("explores 13 models for each protocol")
	}
	for name, c := range map[string]struct {
		correct, mutant core.Protocol
		want            checker.Property
	}{
		"a leader ignores clients": {
			ballots{}, ballots{bug: leaderIgnoresClients}, checker.NonBlocking,
		},
		"replaying an acceptance does not raise the promise": {
			ballots{setsVotes: true},
			ballots{setsVotes: true, bug: replayLosesPromise},
			checker.Agreement,
		},
		"a master of MDCC starts only one ballot": {
			mdcc.Protocol{}, mdcc.Protocol{Bug: mdcc.OneRound}, checker.NonBlocking,
		},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(s explore.Series, o mc.Options) {
				t.Helper()
				if got := violated(t, c.mutant, s, o); got != c.want {
					t.Errorf("with the mutant: got a violation of %v, want %v", got, c.want)
				}
				if got := violated(t, c.correct, s, o); got != checker.NoProperty {
					t.Errorf("without the mutant: got a violation of %v", got)
				}
			}
			check(explore.Series{OnlyMainProbe: true},
				mc.Options{Workers: 1, MaxStates: 20_000, MaxBytes: 32 << 20})
			if *all {
				check(explore.Series{IsRationed: true},
					mc.Options{Workers: 1, MaxStates: 1_000_000, MaxBytes: 256 << 20})
			}
		})
	}
}

// violated returns the property that a model of the protocol's series violates, if any.
func violated(t *testing.T, p core.Protocol, s explore.Series, o mc.Options) checker.Property {
	t.Helper()
	s.Protocol = p
	s.Least, s.Most = p.Limits()
	results, err := s.Explore(o)
	if err != nil {
		t.Fatal(err)
	}
	last := results[len(results)-1]
	if last.Report.Violation == nil {
		return checker.NoProperty
	}
	t.Logf("%s: %v", last.Bounds(), last.Report.Violation)
	return last.Report.Violation.Property
}
