package txn

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// PostgreSQL can show a change that its standbys do not have yet, because it writes first and waits
// for them afterwards. A statement_timeout, an administrator or a broken connection can cut that
// wait short. Then COMMIT PREPARED answers with success and a warning, or another session sees the
// effect. So the adapter believes only an answer without a warning, in the session that ran the
// statement. In all other cases it writes a small record of its own, and waits until the standbys
// have that record. Then they also have everything that the adapter saw before.

// answer is what PostgreSQL says to simple queries.
type answer struct {
	tag    string     // of the last statement
	rows   [][]string // of all statements; null is ""
	warned bool
}

// row returns the last row, or nil.
func (a answer) row() []string {
	if len(a.rows) == 0 {
		return nil
	}
	return a.rows[len(a.rows)-1]
}

var errStandbyAway = errors.New("a synchronous standby is away")

// moment is a place in the log of a PostgreSQL. A failover begins a new timeline. A disk that is
// restored from a snapshot is on the same timeline, at an earlier position.
type moment struct {
	timeline string // "" if unknown
	position int64

	// If a PREPARE had to wait for standbys: the log position right after it, and the time.
	prepared int64 // 0 if unknown
	since    time.Time
}

// firstTimeline is that of a PostgreSQL that has never failed over.
const firstTimeline = "00000001"

// wentBack tells whether a database that is at now may have lost what it had at m.
func (m moment) wentBack(now moment) bool {
	return m.timeline != "" && now.timeline != "" &&
		(m.timeline != now.timeline || now.position < m.position)
}

// isNext tells whether exactly one failover lies between m and now. After two failovers a position
// proves nothing about m, because the first standby may have lacked what was written at m.
func (m moment) isNext(now moment) bool {
	before, _ := strconv.ParseUint(m.timeline, 16, 32) // 0 if it is not known
	after, _ := strconv.ParseUint(now.timeline, 16, 32)
	return before > 0 && after == before+1
}

// isIn tells whether a standby that has taken over had received the PREPARE of this moment.
// pg_last_wal_replay_lsn is the end of what it received, unless it has been restarted since.
func (m moment) isIn(ctx context.Context, s pgSession) (bool, error) {
	if m.prepared == 0 {
		return false, nil
	}
	a, err := s.ask(ctx, fmt.Sprintf(`select pg_last_wal_replay_lsn() - '0/0' >= %d and
		pg_postmaster_start_time() < clock_timestamp() - %d * interval '1 microsecond'`,
		m.prepared, time.Since(m.since).Microseconds()))
	return err == nil && a.row()[0] == "t", err
}

// SQL expressions that return a moment. pgNoMoment is for Aurora, which lacks these functions.
const (
	pgMoment = `case when pg_is_in_recovery() then 'standby' else
		left(pg_walfile_name(pg_current_wal_flush_lsn()), 8) || ' ' ||
		(pg_current_wal_flush_lsn() - '0/0')::bigint end`
	pgNoMoment = "case when pg_is_in_recovery() then 'standby' else '' end"
)

// errStandby says that a PostgreSQL is a standby, which does not list prepared transactions.
var errStandby = errors.New("this PostgreSQL is a standby")

func parseMoment(text string) (m moment, err error) {
	switch text {
	case "":
		return m, nil
	case "standby":
		return m, errStandby
	}
	_, err = fmt.Sscan(text, &m.timeline, &m.position)
	return m, err
}

// confirm returns when the synchronous standbys have everything that was written before the call.
// It returns the current moment and, if xid is not empty, the status of that transaction. It uses
// the caller's session, because two callers that each needed a second session from a pool of two
// would wait for each other.
func (p *postgres) confirm(
	ctx context.Context, s pgSession, xid string,
) (now moment, status string, err error) {
	query, bits := p.confirmQuery(xid)
	a, err := s.ask(ctx, query)
	switch {
	case err != nil:
		return now, "", err
	case a.warned:
		return now, "", errStandbyAway
	case a.row()[2] != bits: // the address leads to another database for now
		s.hangUp()
		return now, "", errOtherDatabase
	}
	now, err = parseMoment(a.row()[0])
	return now, a.row()[1], err
}

// confirmQuery returns the query of confirm, and the database ID that it must read.
func (p *postgres) confirmQuery(xid string) (query, bits string) {
	status := "''"
	if xid != "" { // after a failover the xid may not be assigned yet
		status = fmt.Sprintf("case when '%s'::xid8 < pg_snapshot_xmax(pg_current_snapshot()) "+
			"then pg_xact_status('%[1]s'::xid8) end", xid)
	}
	bits, read := p.databaseID()
	return "select " + p.moment + ", " + status + ", " + read + ", " + pgRaiseSync +
		", set_config('client_min_messages', 'warning', true), " +
		"pg_logical_emit_message(true, 'paxoscommit', '')", bits
}

// databaseID returns the ID that register has read, and an SQL expression that reads it again.
func (p *postgres) databaseID() (bits, expression string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bits == "" {
		return "", "''"
	}
	return p.bits, "(select bits from paxoscommit.identity)"
}

// witness is a session of a PostgreSQL that can tell what became of a prepared transaction.
type witness interface {
	// finish commits or rolls back. isSure is false if the transaction is not there, or if the
	// standbys may lack the effect.
	finish(ctx context.Context, name string, commit bool) (isGone, isSure bool, err error)
	confirm(ctx context.Context, xid string) (now moment, status string, err error)
	// had tells whether a standby that has taken over had the PREPARE of a moment.
	had(ctx context.Context, m moment) (bool, error)
}

type pgWitness struct {
	db   *postgres
	s    pgSession
	role roleSwitch // to the owner of the transaction, or zero
}

func (w pgWitness) finish(
	ctx context.Context, name string, commit bool,
) (isGone, isSure bool, err error) {
	var a answer
	if query := pgFinish(commit) + name + "'"; w.role == (roleSwitch{}) {
		a, err = w.s.ask(ctx, query)
	} else {
		a, err = w.s.askAs(ctx, w.role, query)
	}
	if isCode(err, "42704") {
		return true, false, nil
	}
	return false, !a.warned && !isDeaf(w.s), err
}

func (w pgWitness) confirm(ctx context.Context, xid string) (now moment, status string, err error) {
	return w.db.confirm(ctx, w.s, xid)
}

func (w pgWitness) had(ctx context.Context, m moment) (bool, error) { return m.isIn(ctx, w.s) }

// pgFinish returns the statement up to the name of the transaction.
func pgFinish(commit bool) string {
	if commit {
		return "COMMIT PREPARED '"
	}
	return "ROLLBACK PREPARED '"
}
