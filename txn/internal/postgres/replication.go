package postgres

import (
	"context"
	"errors"
	"fmt"

	"paxoscommit/txn/internal/catalog"
)

// Invariant T4: the adapter trusts only a response without a warning, on the connection that ran
// the statement. In every other case it runs a durability barrier: it writes a small WAL record of
// its own, and waits until the synchronous standbys have it, and therefore everything that the
// adapter has read earlier.
//
// PostgreSQL can show a change that its standbys do not have yet, because it writes first and waits
// for them afterwards. A statement_timeout, an administrator or a broken connection can cancel that
// wait. Then COMMIT PREPARED returns success with a warning, or another session sees the effect
// (mutants pg-unreplicated-is-done and pg-warning-ignored).

// ErrStandbyUnavailable means that a commit has not been confirmed by the synchronous standbys.
var ErrStandbyUnavailable = errors.New("a synchronous standby is unavailable")

// noteWarning records a warning that a routine of PostgreSQL has raised. It ignores those of an
// approaching wraparound, which say nothing about standbys. Every write gets one, so no barrier
// would succeed, and recovery could not resolve the prepared branches that hold vacuum back.
func (a *queryResult) noteWarning(routine string) {
	if routine != "GetNewTransactionId" && routine != "GetNewMultiXactId" {
		a.warned = true
	}
}

// barrier returns when the synchronous standbys have everything that was written before the call.
// It returns the current WAL position and, if xactID is not empty, the status of that transaction.
// It uses the caller's connection, because two callers that each needed a second one from a pool of
// two would deadlock.
func (p *Manager) barrier(
	ctx context.Context, s driverConn, xactID string,
) (now WALPosition, status string, err error) {
	query, id := p.barrierQuery(xactID)
	a, err := s.query(ctx, query)
	switch {
	case err != nil:
		return now, "", err
	case a.warned:
		return now, "", ErrStandbyUnavailable
	case a.row()[2] != id: // the address currently leads to another database
		s.close()
		return now, "", catalog.ErrOtherDatabase
	}
	now, err = parsePosition(a.row()[0])
	return now, a.row()[1], err
}

// barrierQuery returns the query of barrier, and the database ID that it must read.
func (p *Manager) barrierQuery(xactID string) (query, id string) {
	status := "''"
	if xactID != "" { // after a failover the ID may not be assigned yet
		status = fmt.Sprintf("case when '%s'::xid8 < pg_snapshot_xmax(pg_current_snapshot()) "+
			"then pg_xact_status('%[1]s'::xid8) end", xactID)
	}
	id, read := p.expectedID()
	return "select " + p.positionSQL + ", " + status + ", " + read + ", " + raiseSyncSQL +
		", set_config('client_min_messages', 'warning', true), " +
		"pg_logical_emit_message(true, 'paxoscommit', '')", id
}

// expectedID returns the ID that Register has read, and an SQL expression that reads it again.
func (p *Manager) expectedID() (id, expression string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.databaseID == "" {
		return "", "''"
	}
	return p.databaseID, "(select bits from paxoscommit.identity)"
}
