package postgres

import (
	"errors"
	"testing"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// txInRange returns the ID of a transaction. All of them belong to the same range.
func txInRange(seq int64) (core.TxID, rm.Range) {
	const id = xid.LastResourceBit >> xid.SeqBits
	return xid.FromRecordKey(id, seq), rm.Range{ID: id, Cluster: "shop", Participants: "1=a "}
}

func (f *fixture) requireDecision(tx core.TxID, abortIfAbsent bool, want core.Value, err error) {
	f.t.Helper()
	got, gotErr := f.Decision(f.ctx, tx, abortIfAbsent)
	require.ErrorIs(f.t, gotErr, err)
	require.Equal(f.t, want, got)
}

func TestFirstDecisionStands(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		commit := func(tx core.TxID, statement string) error {
			err := f.begin().exec(statement).CommitWithDecision(f.ctx, tx)
			require.Equal(t, err != nil, rm.IsRolledBack(err), "%v", err)
			return err
		}
		first, r := txInRange(1)
		second, _ := txInRange(2)
		require.ErrorIs(t, commit(first, "insert into t values (1)"), rm.ErrUnknownRange)
		require.NoError(t, f.CreateTables(f.ctx))
		require.ErrorIs(t, commit(first, "insert into t values (2)"), rm.ErrUnknownRange)
		require.NoError(t, f.AddRange(f.ctx, r))

		err := commit(first, "insert into t values (3), (3)")
		require.Equal(t, "23505", SQLState(err))
		require.NotErrorIs(t, err, rm.ErrFenced, "the constraint is the application's")
		f.requireDecision(first, false, core.NoValue, nil)
		require.NoError(t, commit(first, "set local role tenant; insert into t values (4)"))
		f.requireDecision(first, true, core.Committed, nil)

		f.requireDecision(second, true, core.Aborted, nil)
		require.ErrorIs(t, commit(second, "insert into t values (5)"), rm.ErrFenced)
		f.requireDecision(second, false, core.Aborted, nil)
		require.Equal(t, []string{"4"}, f.committed())
	})
}

func TestRangeIsDeletedWithItsDecisionsOnlyIfUnused(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	tx, r := txInRange(1)
	requireRanges := func(want ...rm.Range) {
		t.Helper()
		has, err := f.HasRange(f.ctx, r.ID)
		require.NoError(t, err)
		require.Equal(t, want != nil, has)
		old, err := f.ExpiredRanges(f.ctx, r.Cluster, rm.AnyAge, rm.NoLimit)
		require.NoError(t, err)
		require.Equal(t, want, old)
	}
	requireRanges()
	f.requireDecision(tx, true, core.NoValue, rm.ErrUnknownRange)
	require.NoError(t, f.AddRange(f.ctx, r))
	require.ErrorIs(t, f.AddRange(f.ctx, r), rm.ErrRangeExists)
	f.requireDecision(tx, true, core.Aborted, nil)

	inUse := errors.New("in use")
	require.ErrorIs(t, f.DeleteRange(f.ctx, r.ID, func() error { return inUse }), inUse)
	requireRanges(r)
	f.requireDecision(tx, false, core.Aborted, nil)

	require.NoError(t, f.DeleteRange(f.ctx, r.ID, func() error { return nil }))
	requireRanges()
	f.requireDecision(tx, false, core.NoValue, nil)
	f.requireDecision(tx, true, core.NoValue, rm.ErrUnknownRange)
}

func TestDecisionIsUnknownUntilStandbysHaveIt(t *testing.T) {
	p, _ := scripted(t, answer("decision", "1").withWarning(), fail("decision", errBroken))
	for _, want := range []error{ErrStandbyUnavailable, errBroken} {
		got, err := p.Decision(t.Context(), core.TxID{}, true)
		require.ErrorIs(t, err, want)
		require.Equal(t, core.NoValue, got)
	}
}

func TestCommitRecordUsesPreparedStatementOnlyIfPgxDoes(t *testing.T) {
	for mode, want := range map[string]string{"cache_statement": "1", "exec": "0"} {
		f := newFixture(t, "pgxpool", "&default_query_exec_mode="+mode)
		first, r := txInRange(1)
		require.NoError(t, f.AddRange(f.ctx, r))
		require.NoError(t, f.begin().CommitWithDecision(f.ctx, first))
		b := f.begin()
		require.Equal(t, want,
			b.value("select count(*)::text from pg_prepared_statements where name = 'paxoscommit'"))
		if want == "1" { // a pooler may lose the statement, which costs one transaction
			second, _ := txInRange(2)
			require.True(t, rm.IsRolledBack(b.exec("deallocate all").CommitWithDecision(f.ctx, second)))
			require.NoError(t, f.begin().CommitWithDecision(f.ctx, second))
		}
	}
}

func TestAddRangeFailsUnlessStandbysHaveIt(t *testing.T) {
	insert := answer(durablySQL + "insert into paxoscommit.source")
	p, _ := scripted(t, insert, insert.withWarning())
	require.NoError(t, p.AddRange(t.Context(), rm.Range{ID: 1}))
	require.ErrorIs(t, p.AddRange(t.Context(), rm.Range{ID: 2}), ErrStandbyUnavailable)
}

func TestDecisionWorksWhateverHasSetTheRole(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		_, r := txInRange(1)
		require.NoError(t, f.AddRange(f.ctx, r))
		for seq := range int64(3) {
			tx, _ := txInRange(seq + 1)
			b := f.begin().exec("select set_config($1, $2, true)", "role", "tenant")
			if s, ok := b.c.(pgxConn); ok && seq == 2 {
				require.NoError(t, s.conn.DeallocateAll(f.ctx))
			}
			require.NoError(t, b.CommitWithDecision(f.ctx, tx))
		}
	})
}

func TestDecisionKeepsPrivilegedRoleThatPoolHasSet(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		tx, r := txInRange(1)
		require.NoError(t, f.AddRange(f.ctx, r))
		beginAs := func(role string) testBranch {
			s := f.acquire()
			_, err := s.query(f.ctx, "set role "+role)
			require.NoError(t, err)
			s.release()
			return f.begin().exec("select")
		}
		require.NoError(t, beginAs("guest").Rollback(f.ctx))
		require.NoError(t, beginAs("app").CommitWithDecision(f.ctx, tx))
	})
}
