package mysql

import (
	"strings"
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestMissingDurabilitySetting: an unsynced binary log loses commits too, because InnoDB relies on
// it.
func TestMissingDurabilitySetting(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ set, cure string }{
		{"", ""},
		{"innodb_flush_log_at_trx_commit=3", ""},
		{"innodb_flush_log_at_trx_commit=2", "innodb_flush_log_at_trx_commit = 1"},
		{"innodb_flush_log_at_trx_commit=0", "innodb_flush_log_at_trx_commit = 1"},
		{"log_bin=on", "sync_binlog = 1"},
		{"log_bin=on sync_binlog=100", "sync_binlog = 1"},
		{"log_bin=on sync_binlog=1", ""},
		{"log_bin=on innodb_flush_log_at_trx_commit=3", ""},
		{"innodb_flush_method=nosync", "innodb_flush_method = fsync"},
		{"innodb_flush_method=o_direct", ""},
		{"debug_no_sync=on", "debug_no_sync = off"},
		{
			"innodb_redo_log_enabled=off",
			"innodb_redo_log_enabled = on, with ALTER INSTANCE ENABLE INNODB REDO_LOG",
		},
	} {
		set := map[string]string{
			"innodb_flush_log_at_trx_commit": "1", "log_bin": "off", "sync_binlog": "0",
		}
		for _, s := range strings.Fields(c.set) {
			name, value, _ := strings.Cut(s, "=")
			set[name] = value
		}
		require.Equal(t, c.cure, missingDurabilitySetting(set), c.set)
	}
}

func TestCheckUsable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ version, readOnly, binLog, err string }{
		{"10.11.19-MariaDB-0+deb12u1", "0", "1", ""},
		{"5.5.5-10.11.19-MariaDB", "0", "1", ""}, // as a proxy may report it
		{"12.3.2-MariaDB", "OFF", "ON", ""},
		{"12.3.2-MariaDB", "NO_LOCK", "0", "read-only"},
		{"10.11.19-MariaDB", "1", "0", "read-only"},
		{"9.7.4", "0", "1", ""},
		{"8.0.30", "0", "1", ""},
		{"8.0.15", "0", "1", "want 8.0.30"},
		{"8.0.15", "0", "0", ""},
	} {
		err := checkUsable(c.version, c.readOnly, c.binLog)
		if c.err == "" {
			require.NoError(t, err, c.version)
		} else {
			require.ErrorContains(t, err, c.err, c.version)
		}
	}
}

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

func TestCheckWarnsOfLongLockWaitInMainPool(t *testing.T) {
	for name, c := range map[string]struct {
		seconds                         string
		mayDeadlock, isDedicated, warns bool
	}{
		"at the limit":       {"10", true, false, false},
		"above it":           {"11", true, false, true},
		"no deadlocks":       {"11", false, false, false},
		"with recovery pool": {"11", true, true, true},
	} {
		withScript(t, name, mariaDB, func(t *testing.T, m *Manager, s *script) {
			if c.isDedicated {
				recovery := newScript(t)
				recovery.on(reply{to: "innodb_lock_wait_timeout", rows: row("50")})
				m.SetRecoveryPool(recovery.pool)
			}
			s.on(reply{to: "innodb_lock_wait_timeout", rows: row(c.seconds)})
			_, err := m.Check(t.Context(), m.log, rm.Role{MayDeadlock: c.mayDeadlock})
			require.NoError(t, err)
			if c.warns {
				require.Contains(t, s.log.String(), "seconds="+c.seconds)
				require.Equal(t, 1, strings.Count(s.log.String(), "\n"))
			} else {
				require.Empty(t, s.log.String())
			}
		})
	}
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
}
