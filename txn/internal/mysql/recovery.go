package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/tables"
)

// Recover implements rm.Manager. It also completes the commits that a crash has reverted (T20).
func (m *Manager) Recover(
	ctx context.Context, age time.Duration, prefixes ...string,
) (old []string, err error) {
	err = m.withRecoveryConn(ctx, func(conn *sql.Conn) error {
		xids, err := xaRecover(ctx, conn)
		if err == nil {
			err = m.commitReverted(ctx, conn, xids, prefixes)
		}
		if err != nil {
			return err
		}
		if old = m.seen.Update(xids, age, prefixes); len(old) > 0 {
			err = m.barrier(ctx, conn)
		}
		return err
	})
	return old, err
}

// ListPrepared also asks InnoDB, because XA RECOVER has no times. InnoDB does not know the XIDs, so
// each branch gets the age of the youngest. It counts only transactions without a session
// (trx_mysql_thread_id = 0), and gives no age unless that count equals the number of XIDs.
func (m *Manager) ListPrepared(ctx context.Context) (all []rm.PreparedBranch, err error) {
	err = m.withRecoveryConn(ctx, func(conn *sql.Conn) error {
		xids, err := xaRecover(ctx, conn)
		for _, xid := range xids {
			all = append(all, rm.PreparedBranch{XID: xid, Quarantine: DetachDelay})
		}
		return err
	})
	if err != nil || len(all) == 0 {
		return all, err
	}
	rows, err := m.Query(ctx, `select count(*), timestampdiff(second, max(trx_started), now())
		from information_schema.innodb_trx where trx_mysql_thread_id = 0`)
	if err == nil && tables.Int(rows[0][0]) == len(all) { // innodb_trx needs a privilege
		for i := range all {
			all[i].Seconds = tables.Int(rows[0][1])
		}
	}
	return all, nil
}

// xaRecover returns the XIDs of all prepared branches.
func xaRecover(ctx context.Context, conn *sql.Conn) (xids []string, err error) {
	rows, err := conn.QueryContext(ctx, "XA RECOVER")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var format, gtrid, bqual int64
		var data string
		if err := rows.Scan(&format, &gtrid, &bqual, &data); err != nil {
			return nil, err
		}
		xids = append(xids, data)
	}
	return xids, rows.Err()
}

// Resolve treats a branch as resolved only if XA RECOVER does not list it, because the errors are
// ambiguous. MariaDB also returns XAER_NOTA while the session that prepared the branch lives
// (mutant maria-unknown-is-done), and XA_RBROLLBACK if the branch changed nothing.
func (m *Manager) Resolve(ctx context.Context, xid string, commit bool) error {
	if m.isDetaching(xid) {
		return errors.New("the branch is still being detached from its session")
	}
	return m.withRecoveryConn(ctx, func(conn *sql.Conn) error {
		_, err := conn.ExecContext(ctx, resolveSQL(commit)+xid+"'")
		if !hasNumber(err, unknownXID, rolledBack) {
			return err
		}
		xids, listErr := xaRecover(ctx, conn)
		if listErr != nil {
			return listErr
		}
		if slices.Contains(xids, xid) {
			return fmt.Errorf("the branch is still attached to another session, whose service hangs or "+
				"has lost its host: wait for that session's idle timeout, or find it in "+
				"information_schema.innodb_trx and KILL it: %w", err)
		}
		return m.barrier(ctx, conn)
	})
}

func resolveSQL(commit bool) string {
	if commit {
		return "XA COMMIT '"
	}
	return "XA ROLLBACK '"
}

// DetachDelay is the time allowed for MariaDB to detach a prepared branch from a closing session.
//
// Invariant T19: the client that closes a branch's session does not resolve the branch sooner, and
// Open watches a branch for this long. While the session is closing, XA COMMIT in another one can
// succeed and commit nothing. The branch then stays prepared until MariaDB restarts. The scan of
// another client cannot see the session close, so it can still hit that moment.
const DetachDelay = time.Second

// noteDetach records that the connection of a branch closes now.
func (m *Manager) noteDetach(xid string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.detached, func(_ string, at time.Time) bool {
		return time.Since(at) > DetachDelay
	})
	m.detached[xid] = time.Now()
}

func (m *Manager) isDetaching(xid string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.detached[xid]) < DetachDelay
}

// CheckRecovery implements rm.RecoveryChecker.
func (m *Manager) CheckRecovery(ctx context.Context, decisions bool) error {
	if _, err := m.Recover(ctx, 0); err != nil {
		return err
	}
	return m.withRecoveryConn(ctx, func(conn *sql.Conn) (err error) {
		if m.databaseID != "" {
			_, err = conn.ExecContext(ctx, barrierSQL(""))
		}
		if err == nil && decisions {
			if err = m.tryDecisions(ctx, conn); hasNumber(err, noDatabase, noTable) {
				if createTables(ctx, conn) != nil {
					return nil //nolint:nilerr // AddRange reports it, with its own remedy
				}
				err = m.tryDecisions(ctx, conn)
			}
		}
		switch {
		case hasNumber(err, deniedDatabase, deniedTable, deniedColumn):
			user, late := currentUser(ctx, conn)
			if late != nil {
				return late
			}
			return &rm.UnrecoverableError{Err: err, Remedy: "have an administrator run once: " +
				"grant select, insert, update, delete on paxoscommit.* to " + user}
		case hasNumber(err, noColumn, syntaxError, unsafeUpdate, binlogFormat):
			return &rm.UnrecoverableError{Err: err, Remedy: tables.SchemaRemedy}
		}
		return err
	})
}

// tryDecisions reads, writes and deletes decision records of a range that cannot exist.
func (m *Manager) tryDecisions(ctx context.Context, conn *sql.Conn) error {
	for _, abortIfAbsent := range []bool{true, false} {
		if _, err := m.readDecision(ctx, conn, core.TxID{}, abortIfAbsent); err != nil {
			return err
		}
	}
	return execAll(ctx, conn, tables.DeleteNoRange())
}
