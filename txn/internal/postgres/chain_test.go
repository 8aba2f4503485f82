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
			require.NoError(t, end(f.begin().exec("insert into t values ($1)", i).exec("reset all --")))
		}
		require.Equal(t, []string{"0", "1"}, f.committed())
	})
}

func TestChainIsNoticedAfterFailure(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		b := f.begin().exec("create function pg_temp.f() returns int begin atomic select 1; end")
		require.Error(t, b.try("select 1 / 0"))
		require.False(t, b.EndedByStatement(f.ctx), "this END closes only the function's body")
		require.NoError(t, b.Rollback(f.ctx))
		b = f.begin().exec("reset all").exec("commit and chain")
		require.Error(t, b.try("select 1 / 0"))
		require.True(t, b.EndedByStatement(f.ctx))
	})
}

func TestTransactionEndIsFoundAsServerDoes(t *testing.T) {
	const function = "create or replace function pg_temp.f() returns int "
	f := newFixture(t, "pgxpool", "")
	for _, first := range []string{
		"", "select '; end ''; end';", `select 1 "; end";`, `select e'''\'; end', '\';`,
		"select $a$ $$; end $a$, 1 a$b$;", "do $$ begin null; end $$;", "select 1--'; end\n;",
		"select/* /* */ '; end */ case when true then 1 end;;",
		"select begin atomic from (select 1 as begin) s;",
		"create or replace procedure pg_temp.p() begin atomic end;",
		"create or replace procedure pg_temp.p() BEGIN/**/ATOMIC select 1; select 2;; END;",
		function + "begin atomic select case when true then 1 end; end;",
		function + "return (select begin atomic from (select 1 as begin) s);",
	} {
		for _, second := range []string{
			"", "COMMIT AND CHAIN", "end;begin", "/**/abort", "rollback work and chain", "rollback",
			"rollback to s", "rollback transaction/**/to savepoint s",
		} {
			b := f.begin().exec("savepoint s").exec(first + second)
			a, err := b.c.query(f.ctx, "show paxoscommit.branch")
			require.NoError(t, err)
			require.Equal(t, a.row()[0] != "on", hasTransactionEnd(first+second), first+second)
			require.NoError(t, b.Rollback(f.ctx))
		}
	}
}
