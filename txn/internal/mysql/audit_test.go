package mysql

import (
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/tables"

	"github.com/stretchr/testify/require"
)

// readDirtyPage returns the session in which it has read.
func readDirtyPage(t *testing.T, s *script, level sql.IsolationLevel) (*auditSession, error) {
	t.Helper()
	conn, err := s.pool.Conn(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	session := &auditSession{conn: conn, timeout: time.Second, level: level}
	session.Receipts = tables.Receipts{Syntax: &receiptSyntax, Query: session.query}
	_, err = session.DirtyPage(t.Context(), "group", audit.Position{}, 1, 1)
	return session, err
}

func TestDirtyPageRestoresIsolationLevel(t *testing.T) {
	for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead} {
		for name, failure := range map[string]error{"read": nil, "failed read": serverError(otherError)} {
			withScript(t, level.String()+"/"+name, mariaDB, func(t *testing.T, _ *Manager, s *script) {
				s.on(reply{to: "select at, tx", err: failure})
				_, err := readDirtyPage(t, s, level)
				require.ErrorIs(t, err, failure)
				s.requireSent(t, setLevelSQL+"Read Uncommitted", "select at, tx", setLevelSQL+level.String())
				require.Zero(t, s.closedConns())
			})
		}
	}
}

func TestDirtyPageReadsNothingAtWrongLevel(t *testing.T) {
	withScript(t, "level is not lowered", mariaDB, func(t *testing.T, _ *Manager, s *script) {
		s.on(fails("Read Uncommitted", otherError))
		_, err := readDirtyPage(t, s, sql.LevelReadCommitted)
		require.ErrorIs(t, err, serverError(otherError))
		s.requireSent(t, setLevelSQL, setLevelSQL)
	})
	withScript(t, "level is not restored", mariaDB, func(t *testing.T, _ *Manager, s *script) {
		s.on(fails("Read Committed", otherError))
		session, err := readDirtyPage(t, s, sql.LevelReadCommitted)
		require.ErrorIs(t, err, serverError(otherError))
		_, err = session.Page(t.Context(), "group", audit.Position{}, 1, 1)
		require.ErrorIs(t, err, driver.ErrBadConn, "it would return uncommitted receipts")
	})
}
