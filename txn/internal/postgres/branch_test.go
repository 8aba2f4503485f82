package postgres

import (
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/sqlconn"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func TestEndOfBranchTakesOneRoundTripAndKeepsConnection(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		takes := func(want int, end func() error) {
			t.Helper()
			require.Equal(t, want, f.roundTrips(func() { require.NoError(t, end()) }))
		}
		b := f.begin()
		takes(0, func() error { return b.Rollback(f.ctx) })
		b = f.begin()
		takes(0, func() error { return b.CommitOnePhase(f.ctx) })
		b = f.begin().exec("insert into t values (1)")
		takes(1, func() error { return b.Rollback(f.ctx) })
		b = f.begin().exec("insert into t values (2)")
		takes(1, func() error { return b.CommitOnePhase(f.ctx) })
		require.EqualValues(t, 1, f.wire.sessions.Load())

		require.NoError(t, f.ReadPosition(f.ctx))
		for _, commit := range []bool{false, true} {
			b = f.begin().exec("insert into t values (3)")
			takes(1, func() error { return b.Prepare(f.ctx) })
			takes(1, func() error { return b.Resolve(f.ctx, commit) })
		}
		require.Equal(t, []string{"2", "3"}, f.committed())
	})
}

func TestNextUserOfPoolDoesNotCommitReleasedBranch(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		f.begin().exec("insert into t values (1)").Release()
		require.NoError(t, f.begin().exec("insert into t values (2)").CommitOnePhase(f.ctx))
		require.Equal(t, []string{"2"}, f.committed())
	})
}

func TestCommitOnTerminatedSessionVotesToAbort(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		for _, f.wire.hidesSocket = range []bool{false, true} {
			require.NoError(t, f.begin().exec("select").CommitOnePhase(f.ctx))
			b := f.begin().exec("insert into t values (1)")
			pid := b.value("select pg_backend_pid()::text")
			f.admin("select pg_terminate_backend(" + pid + ")")
			for len(f.admin("select 1 from pg_stat_activity where pid = "+pid)) > 0 {
				time.Sleep(time.Millisecond)
			}
			if s, ok := b.c.(pgxConn); ok { // its background reader may have taken the error message
				require.Eventually(t, func() bool {
					return sqlconn.Peek(s.conn.PgConn().Conn()) != sqlconn.Quiet
				}, time.Minute, time.Millisecond)
			}
			_, isLibPQ := b.c.(*pqConn)
			err := b.CommitOnePhase(f.ctx)
			require.True(t, rm.IsRolledBack(err), "hidden socket: %v: %v", f.wire.hidesSocket, err)
			if isLibPQ {
				require.True(t, rm.IsUnreachable(err) || hasState(err, "57P01"),
					"no statement has failed, so the cause is the connection: %v", err)
			}
		}
	})
}

func TestPrepareDoesNotProbeHiddenSocketOfPgx(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	f.wire.hidesSocket = true
	require.NoError(t, f.ReadPosition(f.ctx))
	b := f.begin().exec("insert into t values (1)")
	require.Equal(t, 1, f.roundTrips(func() { require.NoError(t, b.Prepare(f.ctx)) }))
}

func TestBranchThatCannotCommitVotesToAbortWithCause(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		for _, end := range []func(testBranch) error{
			func(b testBranch) error { return b.Prepare(f.ctx) },
			func(b testBranch) error { return b.CommitOnePhase(f.ctx) },
		} {
			b := f.begin().exec("select")
			require.False(t, b.HasFailed(f.ctx))
			require.Error(t, b.try("select 1 / 0"))
			require.Error(t, b.try("select"))
			require.True(t, b.HasFailed(f.ctx))
			require.False(t, b.EndedByStatement(f.ctx))
			err := end(b)
			require.True(t, rm.IsRolledBack(err))
			require.ErrorIs(t, err, rm.ErrStatementFailed)
			require.Equal(t, "22012", SQLState(err))

			err = end(f.begin().exec("rollback"))
			require.True(t, rm.IsRolledBack(err))
			require.ErrorIs(t, err, rm.ErrEndedByStatement)

			err = end(f.begin().exec("insert into t values (1), (1)"))
			require.True(t, rm.IsRolledBack(err))
			require.Equal(t, "23505", SQLState(err))
		}
		require.EqualValues(t, 1, f.wire.sessions.Load())
	})
}

func TestWroteAsksOnlyIfNoResultHasShownWrite(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		f.admin("insert into t values (1)")
		unused := f.begin()
		require.Equal(t, rm.Unused, unused.Activity())
		unused.Release()
		for _, c := range []struct {
			query    string
			activity rm.Activity
			wrote    bool
		}{
			{"insert into t values (2) returning 'x'", rm.Written, true},
			{"update t set n = 2 returning 'x'", rm.Written, true},
			{"delete from t returning 'x'", rm.Written, true},
			{"select 'x' from t", rm.MaybeWritten, false},
			{"with w as (delete from t) select 'x'", rm.MaybeWritten, true},
		} {
			for _, run := range []func(testBranch){
				func(b testBranch) { b.exec(c.query) }, func(b testBranch) { b.value(c.query) },
			} {
				b := f.beginAt(sql.LevelSerializable)
				run(b)
				b.exec("select").value("select 'x'")
				require.Equal(t, c.activity, b.Activity(), c.query)
				asked := f.roundTrips(func() { require.Equal(t, c.wrote, b.Wrote(f.ctx), c.query) })
				require.Equal(t, c.activity == rm.MaybeWritten, asked > 0, c.query)
				require.Equal(t, !c.wrote, b.CommitsFirst(), c.query)
				require.NoError(t, b.Rollback(f.ctx))
			}
		}
		b := f.begin()
		b.value("delete from t where false returning 'x'")
		if f.driver != "pgxpool" {
			b.exec("delete from t where false")
		}
		require.False(t, b.Wrote(f.ctx))
		require.False(t, b.CommitsFirst())
	})
}

func TestFailureIsTheErrorThatDoomedBranch(t *testing.T) {
	division, duplicate, aborted := serverError("22012"), serverError("23505"), serverError("25P02")
	for name, c := range map[string]struct {
		statements []error
		inspection error // of Wrote
		want       error
	}{
		"of the driver":            {[]error{errBroken, nil}, aborted, errBroken},
		"before its consequences":  {[]error{division, aborted, errBroken}, errBroken, division},
		"after a savepoint":        {[]error{division, nil, duplicate}, aborted, duplicate},
		"found by Wrote":           {nil, errBroken, errBroken},
		"hidden from the observer": {nil, aborted, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b, s := scriptedBranch(t, fail(inspectSQL, c.inspection))
			for _, err := range c.statements {
				b.noteError(err)
			}
			require.NoError(t, b.Failure(t.Context()), "the transaction is still open")
			s.isFailed = true
			require.True(t, b.Wrote(t.Context()))
			require.Equal(t, c.want, b.Failure(t.Context()))
		})
	}
}

func TestVetoOfGateNamesFailedStatement(t *testing.T) {
	b, _ := scriptedBranch(t)
	veto := errors.New("veto")
	b.gate = vetoGate{veto}
	require.Equal(t, veto, b.Seal(t.Context()))
	b.noteError(errBroken)
	require.ErrorIs(t, b.Seal(t.Context()), veto)
	require.ErrorIs(t, b.Seal(t.Context()), errBroken)
	b.gate = vetoGate{}
	require.NoError(t, b.Seal(t.Context()), "a savepoint may have undone the statement")
}

func TestPrepareVotesToAbortOnlyIfItCertainlyFailed(t *testing.T) {
	const prepare = "PREPARE TRANSACTION"
	rejected := serverError("53200")
	fatal := &pgconn.PgError{SeverityUnlocalized: "FATAL", Code: "57P01"}
	warned := answer(prepare).withTag(prepare).withWarning()
	for name, c := range map[string]struct {
		steps        []step
		want         error
		isRolledBack bool
	}{
		"prepared":             {steps: []step{answer(prepare).withTag(prepare)}},
		"rejected":             {[]step{fail(prepare, rejected)}, rejected, true},
		"next query rejected":  {[]step{fail(prepare, rejected).withTag(prepare)}, rejected, false},
		"terminated":           {[]step{fail(prepare, fatal).withWarning()}, fatal, false},
		"no response":          {[]step{fail(prepare, errBroken)}, errBroken, false},
		"standby has returned": {steps: []step{warned, answer(barrierRequest, "||")}},
		"standby is away": {
			[]step{warned, answer(barrierRequest).withWarning()}, ErrStandbyUnavailable, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, _ := scriptedBranch(t, c.steps...)
			err := b.Prepare(t.Context())
			require.ErrorIs(t, err, c.want)
			require.Equal(t, c.isRolledBack, rm.IsRolledBack(err))
			require.Equal(t, err == nil, b.c != nil, "only a prepared branch keeps its connection")
		})
	}
}

func TestPrepareRecordsLSNOnlyIfStandbyMayBePromoted(t *testing.T) {
	for session, want := range map[string]int64{
		"00000001 5|f|t|none|f": 7, "00000001 5|f|f|none|f": 0, "|f|t|none|f": 0,
	} {
		position, _, _ := strings.Cut(session, "|")
		b, s := scriptedBranch(t, answer(sessionRequest, session), answer("PREPARE", "7"))
		require.NoError(t, b.DB.notePosition(s, position, time.Now()))
		require.NoError(t, b.attach(t.Context(), s))
		require.NoError(t, b.Prepare(t.Context()))
		require.Equal(t, want, b.preparedAt.PrepareLSN, session)
	}
}

func TestContainsFoldAgreesWithLowercasing(t *testing.T) {
	for _, text := range []string{"", "rol", "role", "set ROLE", "Role x", "rule", "r role", "2ole"} {
		want := strings.Contains(strings.ToLower(text), "role")
		require.Equal(t, want, containsFold(text, "role"), text)
	}
}

func TestOnePhaseCommitIsUnknownIfCanceledOrUnreplicated(t *testing.T) {
	canceled, warned := serverError("57014"), answer("COMMIT").withWarning()
	// Only its severity shows that transaction_timeout may have expired after the commit.
	fatal := &pgconn.PgError{SeverityUnlocalized: "FATAL", Code: "25P04", Routine: "ProcessInterrupts"}
	for _, c := range []struct {
		steps []step
		want  error
	}{
		{[]step{fail("COMMIT", canceled)}, canceled},
		{[]step{fail("COMMIT", fatal)}, fatal},
		{[]step{fail("COMMIT", errBroken).withWarning()}, errBroken},
		{[]step{warned, answer(barrierRequest).withWarning()}, ErrStandbyUnavailable},
		{[]step{warned, answer(barrierRequest, "||")}, nil},
	} {
		b, _ := scriptedBranch(t, c.steps...)
		err := b.CommitOnePhase(t.Context())
		require.ErrorIs(t, err, c.want)
		require.False(t, rm.IsRolledBack(err))
	}
}

func TestEndByStatementIsDetectedWithoutRoundTrip(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		b := f.begin()
		require.Zero(t, f.roundTrips(func() { require.False(t, b.EndedByStatement(f.ctx)) }))
		b.exec("commit")
		require.Zero(t, f.roundTrips(func() {
			require.True(t, b.EndedByStatement(f.ctx))
			require.ErrorIs(t, b.try("insert into t values (1)"), rm.ErrEndedByStatement)
		}))
	})
}
