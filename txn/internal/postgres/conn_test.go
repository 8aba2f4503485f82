package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
)

func TestQueryReturnsRowsOfAllStatementsAndLastTag(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		const text = `it's a \`
		a, err := f.acquire().query(f.ctx, "select 1, null, true; select "+quote(text), "select 2")
		require.NoError(t, err)
		require.Equal(t, [][]string{{"1", "", "t"}, {text}, {"2"}}, a.rows)
		require.Contains(t, a.tag, "SELECT")
	})
}

func TestQueryStopsAtFirstError(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		const failsInSecondRow = "select 1 / (2 - n) from generate_series(1, 3) n"
		_, err := f.acquire().query(f.ctx, failsInSecondRow, "insert into t values (1)")
		require.Equal(t, "22012", SQLState(err))
		require.True(t, hadNoEffect(err))
		require.Empty(t, f.committed())
	})
}

func TestQueryReportsWarningsButNoNotices(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		s := f.acquire()
		for body, want := range map[string]bool{
			"raise notice 'n'": false, "raise warning 'w'; raise notice 'n'": true,
			"raise warning admin_shutdown": true, // as when a wait for a standby is terminated
		} {
			a, err := s.query(f.ctx, "do $$ begin "+body+"; end $$")
			require.NoError(t, err)
			require.Equal(t, want, a.warned, body)
		}
	})
}

func TestWraparoundWarningNeitherCountsNorHidesAnother(t *testing.T) {
	for _, routine := range []string{"GetNewTransactionId", "GetNewMultiXactId"} {
		var a queryResult
		a.noteWarning(routine)
		require.False(t, a.warned, routine)
		a.noteWarning("SyncRepWaitForLSN")
		a.noteWarning(routine)
		require.True(t, a.warned, routine)
	}
}

func TestQueryThatIsNotSentHasNoEffect(t *testing.T) {
	requireNotSent := func(ctx context.Context, f *fixture, s driverConn) {
		require.Zero(f.t, f.roundTrips(func() {
			_, err := s.query(ctx, "select")
			require.True(f.t, hadNoEffect(err), "%v", err)
		}))
	}
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		s := f.acquire()
		canceled, cancel := context.WithCancel(f.ctx)
		cancel()
		requireNotSent(canceled, f, s)
		if s, ok := s.(pgxConn); ok {
			rows, err := s.conn.Query(f.ctx, "select 1")
			require.NoError(t, err)
			requireNotSent(f.ctx, f, s)
			s.rollback(f.ctx)
			require.True(t, s.conn.IsClosed(), "a busy connection can only be closed")
			rows.Close()
			requireNotSent(f.ctx, f, s)
		}
	})
}

func TestInterruptedQueryOfPgxHasUnknownEffectAndNamesCause(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	_, err := f.acquire().(pgxConn).exchange(ctx, 1, func(to *pgproto3.Frontend) {
		to.SendQuery(&pgproto3.Query{String: "select pg_sleep(60)"})
		cancel()
	})
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, hadNoEffect(err))
}

func TestRollbackKeepsConnection(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		s := f.acquire()
		_, err := s.query(f.ctx, "begin; insert into t values (1)")
		require.NoError(t, err)
		require.True(t, s.isOpen(f.ctx))
		s.rollback(f.ctx)
		require.False(t, s.isOpen(f.ctx))
		if f.driver != "pq" {
			require.Zero(t, f.roundTrips(func() { s.rollback(f.ctx) }), "pgx knows that it is idle")
		}
		a, err := s.query(f.ctx, "select count(*) from t")
		require.NoError(t, err)
		require.Equal(t, []string{"0"}, a.row())
	})
}

var asTenant = roleSwitch{"set role tenant", "reset role"}

func TestQueryAsRestoresRole(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		s := f.acquire()
		a, err := s.queryAs(f.ctx, asTenant, "select current_user")
		require.NoError(t, err)
		require.Equal(t, []string{"tenant"}, a.row())
		_, err = s.queryAs(f.ctx, asTenant, "select 1 / 0")
		require.Equal(t, "22012", SQLState(err))
		a, err = s.query(f.ctx, "select current_user")
		require.NoError(t, err)
		require.Equal(t, []string{"app"}, a.row())
	})
}

func TestLibPQSwitchesNoRoleBehindPooler(t *testing.T) {
	f := newFixture(t, "pq", "&search_path=paxoscommit,pg_catalog")
	s := f.acquire()
	// As behind a pooler, the process ID differs from the one that the connection was told.
	_, err := s.query(f.ctx, "create schema paxoscommit; "+
		"create function pg_backend_pid() returns int language sql as 'select 0'")
	require.NoError(t, err)
	_, err = s.queryAs(f.ctx, asTenant, "select")
	require.ErrorContains(t, err, "behind a pooler")
}

func TestBranchKeepsSessionSettingsWhilePoolReplacesConnections(t *testing.T) {
	f := newFixture(t, "pq", "")
	b := f.begin()
	b.LimitLockWaits(time.Minute)
	b.exec("set local role tenant; insert into t values (1)")
	for range 9 {
		other := f.begin()
		other.c.close()
		other.Release()
	}
	require.NoError(t, b.Prepare(f.ctx))
	owners := f.admin("select owner from pg_prepared_xacts")
	require.NoError(t, b.Resolve(f.ctx, true))
	require.Equal(t, []string{"app"}, owners)
	require.Equal(t, "2s", lockTimeoutIn(f, 2*time.Second))
}

func TestLibPQKeepsDataOfLiveConnectionsOnly(t *testing.T) {
	f := newFixture(t, "pq", "")
	live := []driverConn{f.acquire(), f.acquire(), f.acquire()}
	for i, s := range live {
		s.data()["n"] = i
	}
	for i, s := range live {
		require.Equal(t, i, s.data()["n"])
	}
	p := f.manager.(*SQLManager)
	for range 9 {
		b := f.begin()
		require.LessOrEqual(t, len(p.connData), 2*p.db.Stats().OpenConnections+1)
		b.c.close()
		b.Release()
	}
}
