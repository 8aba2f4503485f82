package txn

import (
	"database/sql"

	"paxoscommit/txn/internal/mysql"
	"paxoscommit/txn/internal/rm"
)

// MariaSQL is a MariaDB or MySQL server.
type MariaSQL struct {
	adapter *mysql.Manager
	db      *sql.DB
}

// MariaDB returns a MariaDB or MySQL server with the given number, for Config.Databases. The
// service still owns the pool, whose driver must be github.com/go-sql-driver/mysql. A Client
// reserves one connection of the pool for recovery: see WithRecoveryPool. XA transactions belong to
// the whole server, so all databases of one server must share one number.
func MariaDB(number int, db *sql.DB) *MariaSQL { return &MariaSQL{mysql.New(number, db), db} }

func (m *MariaSQL) manager() rm.Manager { return m.adapter }

func (m *MariaSQL) hasPool() bool { return m != nil && m.db != nil }

// In returns the transaction's branch in this database, to run statements. It works with sqlc, gorm
// and bun.
func (m *MariaSQL) In(t *Tx) *MariaTx { return (*MariaTx)(t.sqlHandleIn(m)) }

// SQL returns the transaction's branch in this database as a *sql.Tx, for code that takes one. Its
// Commit method returns an error, and after a call of its Commit or Rollback the whole transaction
// can only abort. Its Stmt method rejects statements that were prepared on the pool: use
// In(t).StmtContext.
func (m *MariaSQL) SQL(t *Tx) *sql.Tx { return m.In(t).gate.Tx() }

// DB returns the transaction's branch in this database as a *sql.DB, for code that takes one or
// that begins and commits its own transactions. It is closed when the transaction ends. Its BeginTx
// creates a savepoint and takes no options. While that savepoint or any rows are open, other calls
// on the branch return errors instead of waiting, so it is not for concurrent use. A savepoint that
// is still open at commit aborts the transaction. Ping sends nothing, and Close closes it for all
// callers in this transaction.
//
// Do not use it as the ConnPool of a gorm statement: with PrepareStmt gorm silently goes back to
// its own pool, where statements autocommit. Pass In(t) to gorm instead.
func (m *MariaSQL) DB(t *Tx) *sql.DB { return m.In(t).gate.DB() }

// WithRecoveryPool makes recovery use one connection of a separate pool, and returns m. Call it
// before Open. The pool must have the same driver, user and database; Open checks the database
// unless the main pool is full. The application still owns the pool.
//
// Without a separate pool, recovery reserves one connection of the main pool. If that connection
// breaks while the pool is full, recovery raises the pool's MaxOpenConns for 10 ms at a time, by at
// most 4.
func (m *MariaSQL) WithRecoveryPool(db *sql.DB) *MariaSQL {
	if m.hasPool() { // otherwise Open rejects m
		m.adapter.SetRecoveryPool(db)
	}
	return m
}

// MariaTx is the branch of a transaction in MariaDB or MySQL.
//
// When a statement fails, the server undoes that statement and would prepare the rest. So a failed
// statement aborts the whole transaction, as in PostgreSQL, unless it ran in a transaction of DB
// that was then rolled back. After a call of Conn there is no such exception.
type MariaTx struct{ sqlHandle }
