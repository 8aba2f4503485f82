package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/tables"
)

var receiptSyntax = tables.ReceiptSyntax{
	Now:      "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))",
	Bytes:    "x'%x'",
	Text:     "_utf8mb4 x'%x'",
	Time:     "timestampadd(microsecond, %d, '1970-01-01')",
	HexNote:  "hex(note)",
	LostAt:   "timestampdiff(microsecond, '1970-01-01', at)",
	LostNote: "hex(note)",
	// A DELETE that scanned the table would wait for the receipt of each prepared branch.
	ByKey:     " force index (primary) where writers = %s and tx in (%s)",
	ByTime:    " force index (receipt_at)",
	Delete:    "delete %s from %[1]s",
	Overwrite: "on duplicate key update",
}

const (
	auditLock   = "'paxoscommit.audit'"
	setLevelSQL = "set session transaction isolation level "

	// auditBarrierSQL makes a commit wait for the disk and the replicas even if it changes nothing.
	auditBarrierSQL = "insert into paxoscommit.audit values ('-', 0, 'barrier', 0, '-') " +
		"on duplicate key update at = at + 1"

	// auditIdleSeconds is the wait_timeout while the pass works in other databases.
	auditIdleSeconds = 3600
)

var (
	_ audit.Store   = (*Manager)(nil)
	_ audit.Carrier = (*Branch)(nil)
)

// Carry implements audit.Carrier.
func (t *Branch) Carry(r audit.Receipt) { t.receiptSQL = receiptSyntax.InsertReceipt(r) }

// insertReceipt sends the receipt, if there is one, in a request of its own.
func (t *Branch) insertReceipt(ctx context.Context) (err error) {
	if t.receiptSQL != "" {
		_, err = t.exec(ctx, t.receiptSQL)
	}
	return err
}

// PeekReceipts implements audit.Store.
func (m *Manager) PeekReceipts(
	ctx context.Context, tx string,
) (committed, lost []audit.Group, err error) {
	if m.IsMySQL { // its shortest lock_wait_timeout is a second
		return tables.PeekReceipts(ctx, m, "select /*+ set_var(lock_wait_timeout = 1) */", tx)
	}
	return tables.PeekReceipts(ctx, m, "set statement lock_wait_timeout = 0 for select", tx)
}

type auditSession struct {
	tables.Receipts
	pool    *sql.DB
	conn    *sql.Conn
	timeout time.Duration
	account string
	level   sql.IsolationLevel
}

// OpenAudit implements audit.Store.
func (m *Manager) OpenAudit(
	ctx context.Context, databaseID string, timeout time.Duration,
) (_ audit.Session, err error) {
	s := &auditSession{timeout: timeout}
	s.Receipts = tables.Receipts{Syntax: &receiptSyntax, Query: s.query}
	if s.pool, err = m.recovery.ClonePool(); err != nil {
		return nil, err
	}
	if err = s.connect(ctx); err == nil {
		err = s.CheckIdentity(ctx, databaseID)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// connect chooses read committed, which takes no gap locks, unless the binary log forbids it.
func (s *auditSession) connect(ctx context.Context) (err error) {
	limited, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if s.conn, err = s.pool.Conn(limited); err != nil {
		return err
	}
	rows, err := s.query(ctx, "select current_user(), @@global.read_only, "+
		"@@global.log_bin and @@binlog_format = 'STATEMENT'")
	if err != nil {
		return err
	}
	if isOn(rows[0][1]) {
		return errReadOnly
	}
	s.account = quoteAccount(rows[0][0])
	s.level = sql.LevelReadCommitted
	if isOn(rows[0][2]) {
		s.level = sql.LevelRepeatableRead
	}
	return s.Exec(ctx, fmt.Sprintf("set session autocommit = 1, completion_type = 0, "+
		"sql_mode = 'STRICT_ALL_TABLES', sql_safe_updates = 0, sql_select_limit = %d, "+
		"innodb_lock_wait_timeout = 1, lock_wait_timeout = 1, wait_timeout = %d",
		math.MaxInt32, auditIdleSeconds), setLevelSQL+s.level.String())
}

// Close closes the connection before it returns, because the pool is private. Later statements
// return sql.ErrConnDone. It may be called again.
func (s *auditSession) Close() {
	if s.conn != nil {
		s.conn.Close()
	}
	s.pool.Close()
}

func (s *auditSession) query(ctx context.Context, statement string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	rows, err := queryText(ctx, s.conn, statement)
	switch {
	case hasNumber(err, noDatabase, noTable):
		err = fmt.Errorf("%w: %w", audit.ErrNoTables, err)
	case hasNumber(err, duplicateKey):
		err = fmt.Errorf("%w: %w", audit.ErrPresent, err)
	case hasNumber(err, deniedDatabase, deniedTable, deniedColumn):
		err = fmt.Errorf("%w: %w: have an administrator run txn/schema/mysql.sql, with its grant to %s",
			audit.ErrDenied, err, s.account)
	}
	return rows, err
}

// Update has an idle timeout, so that a client that vanishes does not keep the lock. A session that
// waits for a replica does keep it, so the clients together abandon at most one.
func (s *auditSession) Update(ctx context.Context, f func() error) (err error) {
	defer func() {
		late := s.Exec(ctx, "rollback", fmt.Sprintf("set session wait_timeout = %d, "+
			"@paxoscommit_audit = release_lock(%s)", auditIdleSeconds, auditLock))
		if late != nil {
			s.Close()
		}
		err = cmp.Or(err, late)
	}()
	err = s.Exec(ctx, fmt.Sprintf("set session wait_timeout = %.0f", math.Ceil(s.timeout.Seconds())))
	if err != nil {
		return err
	}
	rows, err := s.query(ctx, "select get_lock("+auditLock+", 0)")
	if err != nil || rows[0][0] != "1" {
		return cmp.Or(err, audit.ErrBusy)
	}
	if err = s.Exec(ctx, "start transaction"); err == nil {
		err = f()
	}
	if err != nil {
		return err
	}
	return s.Exec(ctx, auditBarrierSQL, "commit")
}

// EnsureTables rolls its check back, because a statement-based binary log would record it, and a
// commit would then wait for the replicas.
func (s *auditSession) EnsureTables(ctx context.Context) error {
	err := s.Exec(ctx, "start transaction")
	if err == nil {
		err = cmp.Or(s.CheckPrivileges(ctx), s.Exec(ctx, "rollback"))
	}
	if errors.Is(err, audit.ErrNoTables) {
		return s.CreateTables(ctx,
			tables.DDL("mysql.sql", "paxoscommit.receipt", "paxoscommit.audit", "paxoscommit.lost")...)
	}
	return err
}

func (s *auditSession) Prepared(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return xaRecover(ctx, s.conn)
}

func (s *auditSession) DirtyPage(
	ctx context.Context, g audit.Group, after audit.Position, before int64, limit int,
) (page []audit.Receipt, err error) {
	if err = s.Exec(ctx, setLevelSQL+sql.LevelReadUncommitted.String()); err == nil {
		page, err = s.Page(ctx, g, after, before, limit)
	}
	late := s.Exec(ctx, setLevelSQL+s.level.String())
	if late != nil { // later reads would take an uncommitted receipt as a proof
		s.Close()
	}
	return page, cmp.Or(err, late)
}

// DeleteReceipts deletes one row at a time at repeatable read, where a list of keys can lock the
// gap into which commits insert.
func (s *auditSession) DeleteReceipts(ctx context.Context, g audit.Group, ids []string) error {
	size := len(ids)
	if s.level == sql.LevelRepeatableRead {
		size = 1
	}
	for part := range slices.Chunk(ids, size) {
		if err := s.Receipts.DeleteReceipts(ctx, g, part); err != nil {
			return err
		}
	}
	return nil
}
