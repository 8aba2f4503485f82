package mysql

import (
	"database/sql"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/tables"

	"github.com/stretchr/testify/require"
)

func newAuditSession(t *testing.T, s *script, level sql.IsolationLevel) *auditSession {
	t.Helper()
	conn, err := s.pool.Conn(t.Context())
	require.NoError(t, err)
	session := &auditSession{pool: s.pool, conn: conn, timeout: time.Second, level: level}
	session.Receipts = tables.Receipts{Syntax: &receiptSyntax, Query: session.query}
	t.Cleanup(session.Close)
	return session
}

func readDirtyPage(t *testing.T, session *auditSession) error {
	_, err := session.DirtyPage(t.Context(), "group", audit.Position{}, 1, 1)
	return err
}

// A receipt that only DirtyPage returns counts as hidden, so both must read the same range.
func TestDirtyPageReadsWhatPageReads(t *testing.T) {
	withScript(t, "one receipt", mariaDB, func(t *testing.T, _ *Manager, s *script) {
		s.on(reply{to: "select at, tx", rows: row("7", "b", "")})
		session, after := newAuditSession(t, s, sql.LevelReadCommitted), audit.Position{At: 5, Tx: "a"}
		page, err := session.Page(t.Context(), "group", after, 9, 3)
		require.NoError(t, err)
		require.Len(t, page, 1)
		query := s.take()[0]
		dirty, err := session.DirtyPage(t.Context(), "group", after, 9, 3)
		require.NoError(t, err)
		require.Equal(t, page, dirty)
		require.Contains(t, s.take(), query)
	})
}

func TestDirtyPageRestoresIsolationLevel(t *testing.T) {
	for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead} {
		for name, failure := range map[string]error{"read": nil, "failed read": serverError(otherError)} {
			withScript(t, level.String()+"/"+name, mariaDB, func(t *testing.T, _ *Manager, s *script) {
				s.on(reply{to: "select at, tx", err: failure})
				require.ErrorIs(t, readDirtyPage(t, newAuditSession(t, s, level)), failure)
				s.requireSent(t, setLevelSQL+"Read Uncommitted", "select at, tx", setLevelSQL+level.String())
				require.Zero(t, s.closedConns())
			})
		}
	}
}

func TestDirtyPageNeedsReadUncommitted(t *testing.T) {
	withScript(t, "level is rejected", mariaDB, func(t *testing.T, _ *Manager, s *script) {
		s.on(fails("Read Uncommitted", otherError))
		err := readDirtyPage(t, newAuditSession(t, s, sql.LevelReadCommitted))
		require.ErrorIs(t, err, serverError(otherError))
		s.requireSent(t, setLevelSQL, setLevelSQL)
	})
}

// Otherwise it would read uncommitted receipts, or keep the lock. The pass goes on using it, so the
// close must have finished: database/sql can panic during a concurrent one.
func TestAuditSessionClosesAfterFailedReset(t *testing.T) {
	for reset, call := range map[string]func(*testing.T, *auditSession) error{
		"Read Committed": readDirtyPage,
		"release_lock": func(t *testing.T, session *auditSession) error {
			return session.Update(t.Context(), func() error { return nil })
		},
	} {
		withScript(t, reset, mariaDB, func(t *testing.T, _ *Manager, s *script) {
			s.on(fails(reset, otherError))
			session := newAuditSession(t, s, sql.LevelReadCommitted)
			require.ErrorIs(t, call(t, session), serverError(otherError))
			_, err := session.Prepared(t.Context())
			require.ErrorIs(t, err, sql.ErrConnDone)
			require.Equal(t, 1, s.closedConns())
		})
	}
}
