//go:build unix

package tcc

import (
	"context"
	"testing"

	"paxoscommit/txn"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

func TestOnlyTryFailsIfItModifiesOperations(t *testing.T) {
	l := newLab(t)
	withPrice := func(step Step[entry]) Step[entry] {
		return func(ctx context.Context, tx pgx.Tx, entries []entry) error {
			entries[0] = entry{Transfer: "priced", Amount: -10}
			return step(ctx, tx, entries)
		}
	}
	modifying := newBank(l.pool)
	modifying.Try = withPrice(modifying.Try)
	modifying.Confirm = withPrice(modifying.Confirm)
	require.ErrorContains(t, prepare(t, l.via(modifying), "w", entry{}), "modified its operations")
	l.requireAccount(100, 0)

	require.NoError(t, prepare(t, l.Client, "x", debit(10)))
	require.NoError(t, l.via(modifying).CommitPrepared(limited(t), "x"))
	l.requireAccount(90, 0)
}

func TestFailedSavepointKeepsTextOfStepError(t *testing.T) {
	l := newLab(t)
	l.bank.Try = func(ctx context.Context, tx pgx.Tx, _ []entry) error {
		_ = tx.Commit(ctx)
		return errNoFunds
	}
	err := prepare(t, l.Client, "x", debit(10))
	require.ErrorContains(t, err, errNoFunds.Error())
	require.NotErrorIs(t, err, txn.ErrRolledBack)
}
