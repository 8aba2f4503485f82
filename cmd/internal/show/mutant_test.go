package show

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/harness"
)

func TestTagNamesTheMutantOnceAndKeepsTheRun(t *testing.T) {
	plain := drills(t)["2pc dies"].String()
	require.Equal(t, plain, Mutant("").Tag(plain))
	require.Empty(t, MutantOf(plain))

	tagged := Mutant("A03").Tag(Mutant("T01").Tag(plain))
	require.EqualValues(t, "A03", MutantOf(tagged))
	require.NotContains(t, tagged, "T01")
	s, err := harness.ParseSchedule("run", strings.NewReader(tagged), protocols())
	require.NoError(t, err)
	require.Equal(t, plain, s.String())
}

func TestUnknownVerdictNamesOnlyAMissingMutant(t *testing.T) {
	p := New(drills(t)["2pc dies"], core.TxID{})
	p.SetMutant("", "T01")
	require.NoError(t, p.Unknown)
	require.NotContains(t, p.Title(), "T01")

	p.Unknown = errors.New("diverged")
	p.SetMutant("T01", "T01")
	require.EqualError(t, p.Unknown, "diverged")
	require.Contains(t, p.Title(), "2pc with mutant T01")
	p.SetMutant("", "T01")
	require.ErrorContains(t, p.Unknown, "show --mutant T01: diverged")
}
