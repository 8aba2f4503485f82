package mysql

import (
	"strings"
	"testing"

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
