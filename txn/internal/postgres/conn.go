package postgres

import (
	"context"
	"strings"
)

// driverConn is a session of a PostgreSQL.
type driverConn interface {
	// query runs statements without arguments. The driver may send each of the texts on its own. An
	// answer that comes with an error has the tag of the last statement that has succeeded.
	query(ctx context.Context, queries ...string) (queryResult, error)
	// queryAs runs a statement outside of a transaction, under another role.
	queryAs(ctx context.Context, role roleSwitch, query string) (queryResult, error)
	// isOpen tells whether the session is in a transaction that can commit.
	isOpen(ctx context.Context) bool
	// data is what the adapter knows of the session. It lasts as long as the session.
	data() map[string]any
	// rollback rolls back any open transaction. If that fails, it closes the session.
	rollback(ctx context.Context)
	// close closes the session, and cancels a statement that may still be running.
	close()
	// release gives the session back to its pool.
	release()
}

// roleSwitch has the statements that take a role and give it up.
type roleSwitch struct{ set, restore string }

// queryResult is what PostgreSQL says to simple queries.
type queryResult struct {
	tag    string     // of the last statement
	rows   [][]string // of all statements; null is ""
	warned bool
}

// row returns the last row, or nil.
func (a queryResult) row() []string {
	if len(a.rows) == 0 {
		return nil
	}
	return a.rows[len(a.rows)-1]
}

// quote returns a literal, for every setting of standard_conforming_strings.
func quote(text string) string {
	text = strings.ReplaceAll(text, "'", "''")
	if strings.Contains(text, `\`) {
		return " E'" + strings.ReplaceAll(text, `\`, `\\`) + "'"
	}
	return "'" + text + "'"
}

// sessionInfo is what the adapter knows of a session since its first use.
type sessionInfo struct {
	position        WALPosition
	skipsStandbys   bool // it does not wait for standbys, or hides warnings
	hasSyncStandbys bool // there are standbys that PostgreSQL waits for
	role            string

	hasLockTimeout bool
	roleVaries     bool // the application changes the role of the session itself
}

const sessionKey = "paxoscommit"

func sessionOf(s driverConn) (sessionInfo, bool) {
	k, ok := s.data()[sessionKey].(sessionInfo)
	return k, ok
}

func skipsStandbys(s driverConn) bool {
	k, ok := sessionOf(s)
	return !ok || k.skipsStandbys
}
