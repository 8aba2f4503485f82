package postgres

import (
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func TestBranchEndsOnlyTheTransactionThatItBegan(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		tx, r := txInRange(1)
		require.NoError(t, f.AddRange(f.ctx, r))
		for i, end := range []func(testBranch) error{
			func(b testBranch) error { return b.CommitOnePhase(f.ctx) },
			func(b testBranch) error { return b.CommitWithDecision(f.ctx, tx) },
			func(b testBranch) error { return b.Prepare(f.ctx) },
		} {
			for _, chain := range []string{"rollback and chain", "commit and chain", "abort; begin"} {
				err := end(f.begin().exec("select $1::int", 1).exec(chain).exec("insert into t values (9)"))
				require.ErrorIs(t, err, rm.ErrEndedByStatement, chain)
				require.True(t, rm.IsRolledBack(err))
			}
			require.NoError(t, end(f.begin().exec("insert into t values ($1)", i).exec("RESET ALL")))
		}
		require.Equal(t, []string{"0", "1"}, f.committed())
	})
}
