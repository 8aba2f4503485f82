package mysql

import (
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func TestCheckRejectsUnsafeServer(t *testing.T) {
	for want, r := range map[string]reply{
		"want 8.0.30": {to: "select version()", rows: row("8.0.15", "0", "1")},
		"not durable": {to: "show global variables", rows: row("innodb_flush_log_at_trx_commit", "2")},
	} {
		withScript(t, want, mariaDB, func(t *testing.T, m *Manager, s *script) {
			s.on(r)
			_, err := m.Check(t.Context(), m.log, rm.Role{Decides: true})
			require.ErrorContains(t, err, want)
		})
	}
	failEachStatement(t, mariaDB, func(t *testing.T, m *Manager, _ *script) error {
		_, err := m.Check(t.Context(), m.log, rm.Role{Decides: true})
		return err
	})
}

func TestCheckComparesRecoveryPoolWithMainPool(t *testing.T) {
	check := func(t *testing.T, m *Manager, _ *script) error {
		m.SetRecoveryPool(newScript(t).pool)
		_, err := m.Check(t.Context(), m.log, rm.Role{})
		return err
	}
	failEachStatement(t, mariaDB, check)
	withScript(t, "another server", mariaDB, func(t *testing.T, m *Manager, s *script) {
		s.on(reply{to: "server_uid", rows: row("server_uid", "b")})
		require.ErrorContains(t, check(t, m, s), "leads to MariaDB a, and the main pool to MariaDB b")
	})
	withScript(t, "unsafe server", mariaDB, func(t *testing.T, m *Manager, _ *script) {
		recovery := newScript(t)
		recovery.on(reply{to: "show global variables", rows: row("innodb_flush_log_at_trx_commit", "2")})
		m.SetRecoveryPool(recovery.pool)
		_, err := m.Check(t.Context(), m.log, rm.Role{Decides: true})
		require.ErrorContains(t, err, "not durable")
	})
	withScript(t, "full main pool", mariaDB, func(t *testing.T, m *Manager, s *script) {
		s.pool.SetMaxOpenConns(1)
		conn, err := s.pool.Conn(t.Context())
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, check(t, m, s))
		require.Contains(t, s.log.String(), "main pool is full")
	})
}
