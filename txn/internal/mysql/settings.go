package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/sqlconn"
)

// longLockWait is the innodb_lock_wait_timeout, in seconds, above which Check warns.
const longLockWait = 10

// Check also rejects a replica, which lists the prepared branches of its primary.
func (m *Manager) Check(
	ctx context.Context, log *slog.Logger, role rm.Role,
) (name string, err error) {
	m.log = log
	if err = m.recovery.Check(); err != nil {
		return "", err
	}
	compare := sqlconn.MustComparePools(m.recovery, m.db, log.With("database", m.Num))
	err = m.withRecoveryConn(ctx, func(conn *sql.Conn) error {
		var version, readOnly, binLog string
		err := conn.QueryRowContext(ctx, "select version(), @@global.read_only, @@global.log_bin").
			Scan(&version, &readOnly, &binLog)
		if err == nil {
			err = checkUsable(version, readOnly, binLog)
		}
		if err == nil {
			err = m.checkDurability(ctx, conn, log, role)
		}
		if err != nil {
			return err
		}
		m.IsMySQL = !strings.Contains(version, "MariaDB")
		m.hasBinLog = isOn(binLog)
		if _, err := xaRecover(ctx, conn); err != nil {
			return fmt.Errorf("XA RECOVER, which MySQL allows with XA_RECOVER_ADMIN: %w", err)
		}
		if name, err = serverIdentity(ctx, conn); err != nil || compare {
			return err
		}
		return m.checkLockWait(ctx, conn, role)
	})
	if err != nil || !compare {
		return name, err
	}
	main, err := serverIdentity(ctx, m.db)
	if err == nil {
		err = sqlconn.CheckSameDatabase(main, name)
	}
	if err == nil {
		err = m.checkLockWait(ctx, m.db, role)
	}
	return name, err
}

// rowQuerier is a *sql.DB or a *sql.Conn.
type rowQuerier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// serverIdentity returns a string that differs between servers, or "" before MariaDB 10.6.
func serverIdentity(ctx context.Context, q rowQuerier) (string, error) {
	var name, id string
	err := q.QueryRowContext(ctx, "show variables where variable_name in "+
		"('server_uid', 'server_uuid')").Scan(&name, &id)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return "MariaDB " + id, err
}

// checkLockWait warns if a deadlock across databases could last long. Config.LockTimeout does not
// apply here, because the setting is session state, and changing it would cost round trips.
func (m *Manager) checkLockWait(ctx context.Context, q rowQuerier, role rm.Role) error {
	var seconds int64
	err := q.QueryRowContext(ctx, "select @@innodb_lock_wait_timeout").Scan(&seconds)
	if err == nil && role.MayDeadlock && seconds > longLockWait {
		m.log.Warn("long lock wait timeout: a deadlock across databases can last this long",
			"database", m.Num, "seconds", seconds, "set", "innodb_lock_wait_timeout=5 in the DSN")
	}
	return err
}

var errReadOnly = errors.New("the server is read-only: want the primary")

// checkUsable returns an error if the version or the settings rule a server out. The settings are 0
// or 1, but since MariaDB 12.0 read_only is OFF or another word.
func checkUsable(version, readOnly, binLog string) error {
	if isOn(readOnly) {
		return errReadOnly
	}
	var v [3]int
	n, _ := fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2])
	isMySQL := n == 3 && !strings.Contains(version, "MariaDB")
	if isMySQL && slices.Compare(v[:], []int{8, 0, 30}) < 0 && isOn(binLog) {
		return fmt.Errorf("MySQL %s with a binary log loses prepared branches in a crash: want 8.0.30 "+
			"or later, or the setting skip-log-bin", version)
	}
	return nil
}

func isOn(setting string) bool { return setting != "0" && setting != "OFF" }

// checkDurability looks for settings that can lose a commit in a power failure.
func (m *Manager) checkDurability(
	ctx context.Context, conn *sql.Conn, log *slog.Logger, role rm.Role,
) error {
	set := map[string]string{}
	for _, query := range []string{
		"show global variables where variable_name in ('innodb_flush_log_at_trx_commit', 'log_bin', " +
			"'sync_binlog', 'innodb_flush_method', 'debug_no_sync')",
		"show global status like 'Innodb_redo_log_enabled'", // of MySQL
	} {
		rows, err := conn.QueryContext(ctx, query)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var name, value string
			if err = rows.Scan(&name, &value); err != nil {
				return err
			}
			set[strings.ToLower(name)] = strings.ToLower(value)
		}
		if err = errors.Join(rows.Err(), rows.Close()); err != nil {
			return err
		}
	}
	if setting := missingDurabilitySetting(set); setting != "" {
		return role.RejectUnsynced(log, m.Num, setting)
	}
	return nil
}

// missingDurabilitySetting returns the setting that a server needs for durable commits, or "".
func missingDurabilitySetting(set map[string]string) (setting string) {
	flush := set["innodb_flush_log_at_trx_commit"]
	switch {
	case flush != "1" && flush != "3":
		return "innodb_flush_log_at_trx_commit = 1"
	case set["log_bin"] == "on" && set["sync_binlog"] != "1" && flush != "3":
		// InnoDB then relies on the binary log for the last sync, and after a crash rolls back the
		// transactions that are missing from the binary log.
		return "sync_binlog = 1"
	case set["innodb_flush_method"] == "nosync", set["innodb_flush_method"] == "littlesync":
		return "innodb_flush_method = fsync"
	case set["debug_no_sync"] == "on":
		return "debug_no_sync = off"
	case set["innodb_redo_log_enabled"] == "off":
		return "innodb_redo_log_enabled = on, with ALTER INSTANCE ENABLE INNODB REDO_LOG"
	}
	return ""
}
