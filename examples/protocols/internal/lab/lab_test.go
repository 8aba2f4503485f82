// Package lab tests the checkers on two designs with fast quorums, which were written from the
// tutorial without knowledge of the checkers.
package lab

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"example.com/protocols/internal/lab/mdcc"
	"example.com/protocols/internal/lab/tapir"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
)

var all = flag.Bool("all", false, "use the default number of runs, and test every bug")

// campaign executes the runs of a default Check, without the models and the minimizer.
func campaign(t *testing.T, p core.Protocol) *fuzz.Report {
	t.Helper()
	o := fuzz.Options{Protocol: p, Faults: fuzz.AllFaults}
	c := fuzz.Campaign{Options: o, Runs: 20_000, Workers: runtime.GOMAXPROCS(0)}
	r, err := c.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestCorrectDesignsNeedOnlyTheDeclaration(t *testing.T) {
	o := fuzz.Options{CheckRuns: 2000}
	if *all {
		o.CheckRuns = 0
	}
	for _, c := range []struct {
		plain, declared core.Protocol
		rule            string
	}{
		{tapir.Protocol{}, tapir.Protocol{OwnConventions: true}, "a majority of its group has logged it"},
		{
			mdcc.Protocol{ShowsVotes: true},
			mdcc.Protocol{ShowsVotes: true, OwnConventions: true},
			"a majority in one ballot chooses",
		},
	} {
		t.Run(c.plain.Name(), func(t *testing.T) {
			f := campaign(t, c.plain).Failure
			if f == nil {
				t.Fatal("it passes without the declaration")
			}
			var report strings.Builder
			s, _ := fuzz.Shorten(t.Context(), f.Schedule, 500)
			fuzz.Explain(&report, s, harness.Replay(s).Violation)
			for _, want := range []string{c.rule, "proves nothing", "declare OwnConventions"} {
				if !strings.Contains(report.String(), want) {
					t.Errorf("want %q:\n%s", want, &report)
				}
			}
			fuzz.Check(t, c.declared, o)
		})
	}
}

func TestDeclarationHidesNoBug(t *testing.T) {
	bugs := map[string]core.Protocol{}
	for bug := tapir.SmallConfirm; bug <= tapir.OnlyView; bug++ {
		bugs[fmt.Sprint("tapir", bug)] = tapir.Protocol{OwnConventions: true, Bug: bug}
	}
	for bug := mdcc.OneRound; bug <= mdcc.AnyNo; bug++ {
		bugs[fmt.Sprint("mdcc", bug)] = mdcc.Protocol{ShowsVotes: true, OwnConventions: true, Bug: bug}
	}
	if !*all {
		bugs = map[string]core.Protocol{
			"tapir": tapir.Protocol{OwnConventions: true, Bug: tapir.MajorityFast},
			"mdcc":  mdcc.Protocol{ShowsVotes: true, OwnConventions: true, Bug: mdcc.PoolGC},
		}
	}
	for name, p := range bugs {
		t.Run(name, func(t *testing.T) {
			f := campaign(t, p).Failure
			if f == nil {
				t.Fatal("the campaign misses the bug")
			}
			t.Logf("%v in run %d", f.Violation.Property, f.Run)
			if f.Violation.Property == checker.Validity {
				t.Errorf("a needless abort is none of the bugs: %v", &f.Violation)
			}
		})
	}
}
