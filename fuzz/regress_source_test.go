package fuzz_test

import (
	"os/exec"
	"strings"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/twophase"
	"paxoscommit/fuzz"
	"paxoscommit/fuzz/internal/require"
	"paxoscommit/harness"
)

// Tunable is a protocol with settings, which a generated test must reproduce.
type Tunable struct {
	onePhase
	Quorum  int
	Word    string
	Eager   bool
	Inner   core.Protocol
	Hook    func()
	Weights map[string][]float64
}

func (Tunable) Name() string { return "tunable" }

// For any protocol value, the generated test must be formatted Go code in a package that can refer
// to the value.
func TestAPrintedTestNamesTheProtocol(t *testing.T) {
	text := failureOf(t, onePhase{}, fuzz.Options{Seed: 1})
	_, schedule, _ := strings.Cut(text, "fuzz.Regress(t, `\n")
	schedule, _, _ = strings.Cut(schedule, "`")
	type inFunction struct{ onePhase }
	for _, tc := range []struct {
		protocol      core.Protocol
		pkg, argument string
		imports       string
	}{
		{protocol: twophase.Protocol{}, pkg: "regress_test", argument: ""},
		{protocol: onePhase{}, pkg: "fuzz_test", argument: ", onePhase{}"},
		{protocol: inFunction{}, pkg: "fuzz_test", argument: ", nil"},
		{protocol: struct{ onePhase }{}, pkg: "fuzz_test", argument: ", nil"},
		{protocol: &struct{ core.Protocol }{&Tunable{}}, pkg: "fuzz_test", argument: ", nil"},
		{protocol: &Tunable{}, pkg: "fuzz_test", argument: ", &Tunable{}"},
		{
			protocol: Tunable{Quorum: 2, Word: `"`, Eager: true}, pkg: "fuzz_test",
			argument: `, Tunable{Quorum: 2, Word: "\"", Eager: true}`,
		},
		{
			protocol: Tunable{Inner: paxoscommit.Protocol{Faster: true}}, pkg: "fuzz_test",
			argument: `, Tunable{Inner: paxoscommit.Protocol{Faster: true}}`,
			imports:  "\t\"paxoscommit/core/paxoscommit\"\n",
		},
		{
			protocol: Tunable{Hook: func() {}}, pkg: "fuzz_test",
			argument: ", nil",
		},
		{
			protocol: Tunable{Weights: map[string][]float64{"a": {2, 0.5}}}, pkg: "fuzz_test",
			argument: `, Tunable{Weights: map[string][]float64{"a": []float64{2, 0.5}}}`,
		},
	} {
		s, err := harness.ParseSchedule("", strings.NewReader(schedule), []core.Protocol{onePhase{}})
		require.NoError(t, err)
		s.Config.Protocol = tc.protocol
		var b strings.Builder
		require.NoError(t, fuzz.WriteRegression(&b, "TestX", s, nil))
		gofmt := exec.CommandContext(t.Context(), "gofmt")
		gofmt.Stdin = strings.NewReader(b.String())
		formatted, err := gofmt.Output()
		require.NoError(t, err)
		require.Equal(t, string(formatted), b.String())
		require.Equal(t, tc.argument == ", nil", strings.Contains(b.String(), "cannot be printed"))
		require.Contains(t, b.String(), "package "+tc.pkg+"\n")
		require.Contains(t, b.String(), "end\n`"+tc.argument+")\n}\n")
		require.Contains(t, b.String(),
			"import (\n\t\"testing\"\n\n"+tc.imports+"\t\"paxoscommit/fuzz\"\n)")
	}
}

func TestWriteRegressionRejectsInvalidInput(t *testing.T) {
	s := &harness.Schedule{Expect: checker.Validity}
	s.Config.Protocol = paxoscommit.Protocol{}
	var b strings.Builder
	for _, name := range []string{
		"", "Impatience", "Test()", "Test Impatience", "Testimpatience", "TestMain",
	} {
		require.ErrorIs(t, fuzz.WriteRegression(&b, name, s, nil), fuzz.ErrRegression)
	}
	s.Expect = checker.NoProperty
	require.ErrorIs(t, fuzz.WriteRegression(&b, "TestX", s, nil), fuzz.ErrRegression)
	require.Equal(t, "", b.String())
}
