package mysql

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/cut"

	"github.com/stretchr/testify/require"
)

const (
	checkSession   = "select @@global.read_only, "
	saveSession    = "set @paxoscommit_idle"
	restoreSession = "set session wait_timeout = @paxoscommit_idle"
	lockGate       = "lock tables paxoscommit.decision write"
)

func takeTurn(t *testing.T, m *Manager, s *script) cut.Gate {
	t.Helper()
	g, err := m.TakeTurn(t.Context(), cut.Attempt{Cluster: "shop"})
	require.NoError(t, err)
	s.requireSent(t, checkSession+"is_free_lock", saveSession, checkSession+"get_lock")
	return g
}

func isFalse(condition string) reply {
	return reply{to: checkSession + condition, rows: row("0", "0")}
}

func TestGateRestoresItsSession(t *testing.T) {
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		g := takeTurn(t, m, s)
		require.NoError(t, g.Lock(t.Context()))
		s.requireSent(t, "set session wait_timeout = 1", lockGate)
		require.NoError(t, g.Unlock(t.Context()))
		s.requireSent(t, "unlock tables", "set session wait_timeout = 10", checkSession+"is_used_lock")
		g.Release(t.Context())
		s.requireSent(t, restoreSession)
		require.Zero(t, s.closedConns())
	})
}

func TestGateClosesSessionThatItCannotRestore(t *testing.T) {
	for _, failing := range []string{"unlock tables", restoreSession} {
		withScript(t, failing, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(fails(failing, otherError))
			g := takeTurn(t, m, s)
			require.NoError(t, g.Lock(t.Context()))
			require.Equal(t, failing == restoreSession, g.Unlock(t.Context()) == nil)
			g.Release(t.Context())
			require.Equal(t, 1, s.closedConns())
		})
	}
}

// passGate uses a gate as a cut does.
func passGate(t *testing.T, m *Manager, _ *script) error {
	ctx := t.Context()
	g, err := m.TakeTurn(ctx, cut.Attempt{})
	if err != nil {
		return err
	}
	defer g.Release(ctx)
	if _, err = g.Markers(ctx, 0); err == nil {
		err = g.Lock(ctx)
	}
	if err == nil {
		_, err = g.Prepared(ctx)
	}
	if err == nil {
		err = g.Unlock(ctx)
	}
	if err == nil {
		err = g.Barrier(ctx)
	}
	return err
}

func TestGateReportsEachFailure(t *testing.T) {
	failEachStatement(t, mariaDB, passGate, restoreSession)
	for name, c := range map[string]struct {
		reply reply
		want  error
	}{
		"busy":           {isFalse("is_free_lock"), cut.ErrBusy},
		"lost the race":  {isFalse("get_lock"), cut.ErrBusy},
		"other session":  {isFalse("is_used_lock"), cut.ErrOtherServer},
		"other database": {reply{to: barrier, unchanged: true}, catalog.ErrOtherDatabase},
		"replica":        {reply{to: checkSession, rows: row("1", "1")}, errReadOnly},
	} {
		withScript(t, name, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(c.reply)
			require.ErrorIs(t, passGate(t, m, s), c.want)
		})
	}
	withScript(t, "denied", mariaDB, func(t *testing.T, m *Manager, s *script) {
		s.on(fails(lockGate, deniedDatabase))
		require.ErrorContains(t, passGate(t, m, s), "grant lock tables on paxoscommit.* to 'app'@'%'")
	})
	withScript(t, "small pool", mariaDB, func(t *testing.T, m *Manager, s *script) {
		s.pool.SetMaxOpenConns(3)
		require.ErrorContains(t, passGate(t, m, s), "allow at least 4")
	})
}

func TestMarkersProbeEachUnknownHigherNumber(t *testing.T) {
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		g := takeTurn(t, m, s)
		defer g.Release(t.Context())
		s.on(reply{to: "like '4=%'", rows: row("marker", "4=a ")},
			reply{to: "like '64=%'", rows: row("marker", "64=b ")})
		markers, err := g.Markers(t.Context(), core.FullSet(63)&^core.FullSet(4))
		require.NoError(t, err)
		require.Equal(t, []cut.Marker{
			{Decider: 64, DatabaseID: "b"}, {Decider: 4, DatabaseID: "a"},
		}, markers)
		sent := s.take()
		require.Len(t, sent, 3)
		require.Contains(t, sent[0], "(false or members like '4=%' or members like '64=%')")
	})
}

// Only MariaDB has the idle limits, which would end a long read.
func TestSnapshotRestoresItsSession(t *testing.T) {
	read := func(t *testing.T, m *Manager, _ *script) error {
		snapshot, err := m.BeginSnapshot(t.Context(), cut.Attempt{})
		if err != nil {
			return err
		}
		defer snapshot.Release(t.Context())
		return snapshot.Take(t.Context())
	}
	const isolate = "set transaction isolation level repeatable read, read only"
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		require.NoError(t, read(t, m, s))
		s.requireSent(t, liftIdleLimits, isolate, "XA START", checkSession, "XA END", "XA ROLLBACK",
			restoreIdleLimits)
	})
	withScript(t, "MySQL", mySQL, func(t *testing.T, m *Manager, s *script) {
		require.NoError(t, read(t, m, s))
		s.requireSent(t, isolate, "XA START", checkSession, "XA END", "XA ROLLBACK")
	})
	for _, failing := range []string{"XA START", "XA ROLLBACK", restoreIdleLimits} {
		withScript(t, failing, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(fails(failing, otherError))
			require.Equal(t, failing == "XA START", read(t, m, s) != nil)
			require.Equal(t, 1, s.closedConns())
		})
	}
	failEachStatement(t, mariaDB, read, "XA END", "XA ROLLBACK", restoreIdleLimits)
}
