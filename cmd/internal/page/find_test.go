package page

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/fuzz"
)

func TestFindAddsUpToTheCampaign(t *testing.T) {
	p := New(fuzz.Protocols(), "")
	c := fuzz.Campaign{Runs: 2 * runsAtOnce, Workers: 2, Options: fuzz.Options{
		Protocol: fuzz.Protocols()[0], Seed: 7, Faults: fuzz.Timeouts | fuzz.Partitions,
		Synchronous: true,
	}}
	want, err := c.Run(t.Context())
	require.NoError(t, err)
	q := request{Protocol: c.Protocol.Name(), Seed: 7}
	for range 2 {
		f := query[found](t, p, "find", q, partition(t, p))
		q.First, q.Digest = f.Runs, f.Digest
		require.Equal(t, "--protocol paxos-commit --seed 7 --timing synchronous --faults "+
			"timeouts,partitions", f.Flags)
	}
	require.Equal(t, fmt.Sprintf("%016x", want.Digest), q.Digest)
	require.Equal(t, want.Runs, q.First)
}

func TestFindShowsAFailure(t *testing.T) {
	p := New(fuzz.Protocols(), "")
	text := partition(t, p)
	find := func(seed uint64) (f found) {
		for f.Run == "" && f.Runs < 3000 {
			f = query[found](t, p, "find", request{Protocol: "3pc", Seed: seed, First: f.Runs}, text)
		}
		return f
	}
	f := find(1)
	require.Equal(t, "violated", query[summary](t, p, "open", request{}, f.Run).Verdict)
	short := query[string](t, p, "shorten", request{}, f.Run)
	require.Less(t, len(short), len(f.Run))
	require.Contains(t, query[string](t, p, "test", request{}, short), "fuzz.Regress(t, `\n")
	require.NotEqual(t, f.Run, find(2).Run)
}

// Two-phase commit tolerates a partition, but not the permanent crash of its coordinator.
func TestFindUsesOnlyTheFaultsOfTheRun(t *testing.T) {
	p := New(fuzz.Protocols(), "")
	q := request{Protocol: "2pc", Seed: 1}
	f := query[found](t, p, "find", q, partition(t, p))
	require.Empty(t, f.Run)
	require.False(t, f.Unknown)
	f = query[found](t, p, "find", q, drills(t, p)[0].Run)
	require.NotEmpty(t, f.Run)
	require.Contains(t, f.Flags, "--faults timeouts,deaths --may-die tm")
}

func TestAnotherFaultHasACaveat(t *testing.T) {
	first := partition(t, New(fuzz.Protocols(), ""))
	p := New(fuzz.Protocols(), first)
	m := query[moment](t, p, "moment", request{At: 15}, first)
	caveatOf := func(action string) string {
		all := buttons(&m)
		return all[slices.IndexFunc(all, func(c choice) bool { return c.Action == action })].Caveat
	}
	require.Empty(t, caveatOf("cut n1"))
	want := caveatOf("die n3")
	require.Contains(t, want, "cannot promise NonBlocking")

	e := query[edited](t, p, "change", request{At: 15, Action: "die n3", Then: fairly}, first)
	require.Equal(t, []string{want}, e.Caveats)
	require.Equal(t, e.Caveats, query[summary](t, p, "open", request{}, e.Run).Caveats)
	require.Regexp(t, `^// The original run has no deaths\.\n(// .*\n)+\n`,
		query[string](t, p, "test", request{}, e.Run))
	require.NotContains(t, query[string](t, p, "test", request{}, first), "original run")
}

func TestFindCommandNamesTheMutant(t *testing.T) {
	p := New(fuzz.Protocols(), "")
	p.Mutant = "A03"
	f := query[found](t, p, "find", request{Protocol: "2pc", Seed: 1}, drills(t, p)[0].Run)
	require.Regexp(t, ` --mutant A03$`, f.Flags)
}
