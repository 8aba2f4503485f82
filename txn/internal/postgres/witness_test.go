package postgres

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyResponseOfPostgreSQLConfirmsRollback(t *testing.T) {
	same, moved := at(t, "00000001 9@7"), at(t, "00000001 9@8")
	for name, c := range map[string]struct {
		probe       stubProbe
		isConfirmed bool
	}{
		"rolled back":       {stubProbe{isDurable: true}, true},
		"after a barrier":   {stubProbe{now: same}, true},
		"by another client": {stubProbe{isGone: true, status: "aborted", now: same}, true},
		"no response":       {stubProbe{err: errBroken}, false},
		"not replicated":    {stubProbe{barrierErr: errBroken}, false},
		"missing":           {stubProbe{isGone: true, now: same}, false},
		"committed":         {stubProbe{isGone: true, status: "committed", now: same}, false},
		"ID reused":         {stubProbe{isGone: true, status: "aborted", now: moved}, false},
	} {
		for _, commit := range []bool{false, true} {
			var p Resolver
			p.ObservePrepared("it", "7", at(t, "00000001 5@7"))
			got, _ := p.ResolveAndConfirm(t.Context(), c.probe, "it", commit, WALPosition{})
			require.Equal(t, c.isConfirmed && !commit, got, name)
		}
	}
}

func TestBranchHasRolledBackOnlyIfPostgreSQLSaysSo(t *testing.T) {
	const rollback = "ROLLBACK PREPARED"
	barrier := answer(barrierRequest, "||")
	for name, steps := range map[string][]step{
		"rolled back": {answer(rollback), barrier},
		"missing":     {fail(rollback, serverError("42704")), barrier},
		"no response": {fail(rollback, errBroken)},
	} {
		b, _ := scriptedBranch(t, steps...)
		err := b.Resolve(t.Context(), false)
		require.Equal(t, name == "no response", err != nil, "%s: %v", name, err)
		require.Equal(t, name == "rolled back", b.HasRolledBack(), name)
	}
}
