package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"

	"paxoscommit/txn/internal/mysql"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
)

// Database is a resource manager with a number, such as the result of PostgreSQL, PostgreSQLDB,
// LibPQ or MariaDB. The number, 1 to 64, must be the same in all services of a cluster, and must
// never be given to another database.
type Database interface {
	// manager returns the same value in every call.
	manager() rm.Manager
}

// pooled is a Database on a connection pool of the application.
type pooled interface{ hasPool() bool }

// isMissing reports whether db is nil, a zero value, or has a nil pool. Its manager must not be
// used then.
func isMissing(db Database) bool {
	db = unwrap(db)
	p, ok := db.(pooled)
	return db == nil || ok && !p.hasPool()
}

var errMissingDatabase = errors.New("a nil or zero database, or one with a nil pool: want the " +
	"result of PostgreSQL, PostgreSQLDB, LibPQ, MariaDB or NewResource")

// Isolated returns a database with an isolation level, for Begin and Do:
//
//	client.Do(ctx, []txn.Database{stock, txn.Isolated(orders, sql.LevelSerializable)}, ...)
//
// The level is read uncommitted, read committed, repeatable read or serializable. Without Isolated
// a branch has the level of its session.
//
// The level holds within that database only. Serializable in every database still allows write skew
// across them if one is PostgreSQL. Use locking reads: see docs/transactions/isolation.md.
func Isolated(db Database, level sql.IsolationLevel) Database { return isolated{unwrap(db), level} }

type isolated struct {
	Database
	level sql.IsolationLevel
}

func isIsolated(db Database) bool {
	_, ok := db.(isolated)
	return ok
}

// unwrap undoes Isolated.
func unwrap(db Database) Database {
	if i, ok := db.(isolated); ok {
		return i.Database
	}
	return db
}

// beginBranch takes a connection of a database that may come from Isolated. The round trip that
// begins the branch may be deferred to rm.Starter.Start.
func beginBranch(ctx context.Context, db Database, xid string) (rm.Branch, error) {
	isolator, hasLevels := db.manager().(rm.Isolator)
	i, wantsLevel := db.(isolated)
	switch {
	case wantsLevel && (!hasLevels || !isSupportedLevel(i.level)):
		return nil, fmt.Errorf("unsupported isolation level %q", i.level)
	case hasLevels:
		return isolator.BeginAt(ctx, xid, i.level)
	}
	return db.manager().Begin(ctx, xid)
}

func isSupportedLevel(level sql.IsolationLevel) bool {
	return level == sql.LevelReadUncommitted || level == sql.LevelReadCommitted ||
		level == sql.LevelRepeatableRead || level == sql.LevelSerializable
}

// classify returns the properties of an error, whichever driver it comes from. An application's
// function may return the error of any database, so each adapter is asked.
func classify(err error) rm.ErrorClass { return postgres.Classify(err) | mysql.Classify(err) }

// isUnavailable reports whether a database is unreachable or still starting. A database that
// rejects the client is not unavailable.
func isUnavailable(err error) bool {
	if class := classify(err); class != 0 {
		return class.Has(rm.Unavailable)
	}
	return errors.As(err, new(net.Error)) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, driver.ErrBadConn)
}
