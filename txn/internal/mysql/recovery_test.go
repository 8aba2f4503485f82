package mysql

import (
	"database/sql/driver"
	"testing"
	"time"

	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/tables"

	"github.com/stretchr/testify/require"
)

const (
	initSession = "select @@autocommit"
	xaList      = "XA RECOVER"
	readLocks   = "select is_used_lock"
	barrier     = "update paxoscommit.identity"
)

func prepared(xids ...string) reply {
	r := reply{to: xaList}
	for _, xid := range xids {
		r.rows = append(r.rows, []driver.Value{"1", "1", "0", xid})
	}
	return r
}

func TestRecoveryConnectionIsReplacedAfterErrors(t *testing.T) {
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		for i, step := range []struct {
			after  time.Duration
			err    error
			closed int
		}{
			{0, nil, 0},
			{0, serverError(otherError), 1},
			{0, serverError(otherError), 1}, // at most once a second
			{0, errNetwork, 2},
			{2 * time.Second, nil, 2},
			{0, serverError(otherError), 3},
		} {
			time.Sleep(step.after)
			s.on(reply{to: barrier, err: step.err})
			require.ErrorIs(t, m.Barrier(t.Context()), step.err)
			require.Equal(t, step.closed, s.closedConns(), "step %d", i)
		}
	})
}

func TestRecoverySessionAutocommitsAndStaysOutOfPoolIfChanged(t *testing.T) {
	for name, c := range map[string]struct {
		autocommit, completion string
		sent                   []string
		closed                 int
	}{
		"defaults":      {"1", "NO_CHAIN", []string{initSession, barrier}, 0},
		"no autocommit": {"0", "NO_CHAIN", []string{initSession, "set autocommit = 1", barrier}, 1},
		"chained":       {"1", "CHAIN", []string{initSession, "set autocommit = 1", barrier}, 1},
	} {
		withScript(t, name, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(reply{to: initSession, rows: row(c.autocommit, c.completion, "0", "0")})
			require.NoError(t, m.Barrier(t.Context()))
			s.requireSent(t, c.sent...)
			m.Close()
			require.Equal(t, c.closed, s.closedConns())
		})
	}
}

// T4: what Recover returns is durable. An idle scan writes nothing.
func TestRecoverWritesOnlyIfItReturnsBranches(t *testing.T) {
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		s.on(prepared("ours", "foreign"))
		old, err := m.Recover(t.Context(), time.Second, "ours")
		require.NoError(t, err)
		require.Empty(t, old)
		s.requireSent(t, initSession, xaList)
		time.Sleep(time.Second)
		old, err = m.Recover(t.Context(), time.Second, "ours")
		require.NoError(t, err)
		require.Equal(t, []string{"ours"}, old)
		s.requireSent(t, xaList, readLocks, barrier)
	})
}

func TestListPreparedGivesAgeOnlyIfAllBranchesAreDetached(t *testing.T) {
	for name, c := range map[string]struct {
		innoDB  reply
		seconds int
	}{
		"detached":     {reply{to: "innodb_trx", rows: row("2", "40")}, 40},
		"one attached": {reply{to: "innodb_trx", rows: row("1", "40")}, 0},
		"no privilege": {fails("innodb_trx", otherError), 0},
	} {
		withScript(t, name, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(prepared("a", "b"), c.innoDB)
			all, err := m.ListPrepared(t.Context())
			require.NoError(t, err)
			require.Equal(t, []rm.PreparedBranch{
				{XID: "a", Seconds: c.seconds, Quarantine: DetachDelay},
				{XID: "b", Seconds: c.seconds, Quarantine: DetachDelay},
			}, all)
		})
	}
	failEachStatement(t, mariaDB, func(t *testing.T, m *Manager, _ *script) error {
		_, err := m.ListPrepared(t.Context())
		return err
	})
}

// Invariant T19: each branch has its own delay.
func TestReleasedBranchIsNotResolvedWhileItDetaches(t *testing.T) {
	withScript(t, "MariaDB", mariaDB, func(t *testing.T, m *Manager, s *script) {
		release := func(xid string) {
			b, err := m.Begin(t.Context(), xid)
			require.NoError(t, err)
			b.Release()
			s.take()
		}
		release("first")
		time.Sleep(DetachDelay - time.Millisecond)
		release("second")
		require.ErrorContains(t, m.Resolve(t.Context(), "first", true), "being detached")
		s.requireSent(t)
		time.Sleep(time.Millisecond)
		require.NoError(t, m.Resolve(t.Context(), "first", true))
		require.ErrorContains(t, m.Resolve(t.Context(), "second", true), "being detached")
		time.Sleep(DetachDelay)
		release("third")
		require.Len(t, m.detached, 1, "old entries are dropped")
	})
}

func TestCheckRecoveryTriesTheStatementsOfItsRole(t *testing.T) {
	const insert, update = "begin not atomic insert", "begin not atomic update"
	withScript(t, "participant", mariaDB, func(t *testing.T, m *Manager, s *script) {
		require.NoError(t, m.CheckRecovery(t.Context(), false))
		s.requireSent(t, initSession, xaList, barrier)
	})
	withScript(t, "no catalog", mariaDB, func(t *testing.T, m *Manager, s *script) {
		m.databaseID = ""
		require.NoError(t, m.CheckRecovery(t.Context(), false))
		s.requireSent(t, initSession, xaList)
	})
	withScript(t, "last resource", mariaDB, func(t *testing.T, m *Manager, s *script) {
		require.NoError(t, m.CheckRecovery(t.Context(), true))
		s.requireSent(t, initSession, xaList, barrier, insert, update, "delete", "delete")
	})
	// AddRange reports that the tables cannot be created.
	failEachStatement(t, mariaDB, func(t *testing.T, m *Manager, s *script) error {
		s.on(failsOnce(insert, noTable))
		return m.CheckRecovery(t.Context(), true)
	}, "create")
}

func TestCheckRecoveryNamesTheRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		replies []reply
		remedy  string
	}{
		"denied":         {[]reply{fails("delete", deniedTable)}, "on paxoscommit.* to 'app'@'%'"},
		"altered schema": {[]reply{fails("insert", noColumn)}, tables.SchemaRemedy},
		"denied once created": {
			[]reply{fails("delete", deniedTable), failsOnce("insert", noTable)}, "grant select",
		},
	} {
		withScript(t, name, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(c.replies...)
			err := m.CheckRecovery(t.Context(), true)
			require.True(t, rm.IsUnrecoverable(err), "%v", err)
			require.ErrorContains(t, err, c.remedy)
		})
	}
}
