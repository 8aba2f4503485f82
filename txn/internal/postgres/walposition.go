package postgres

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// WALPosition is a timeline ID and an LSN. A failover begins a new timeline. A database that is
// restored from a disk snapshot is on the same timeline, at a lower LSN. A logical subscriber, a
// restored dump and the result of pg_upgrade have another system identifier, and unrelated WAL.
type WALPosition struct {
	System   string // the system identifier
	Timeline string // "" if unknown
	LSN      int64

	// If a PREPARE had to wait for standbys: the LSN right after it, and the time.
	PrepareLSN int64 // 0 if unknown
	preparedAt time.Time
}

// FirstTimeline is the timeline of a database that has never failed over.
const FirstTimeline = "00000001"

// sharesTimeline reports whether the LSNs of m and other refer to the same WAL. Timeline IDs are
// unique only within a system (mutant pg-copy-looks-like-original).
func (m WALPosition) sharesTimeline(other WALPosition) bool {
	return m.System == other.System && m.Timeline == other.Timeline
}

// mayHaveLost reports whether a server at now may lack WAL that it had at m: the system or the
// timeline has changed, or the LSN has decreased.
func (m WALPosition) mayHaveLost(now WALPosition) bool {
	return m.Timeline != "" && now.Timeline != "" && (!m.sharesTimeline(now) || now.LSN < m.LSN)
}

// precedesTimelineOf reports whether m is on an earlier timeline of the same system.
func (m WALPosition) precedesTimelineOf(other WALPosition) bool {
	return m.System == other.System && m.Timeline < other.Timeline
}

// isOneFailoverBefore reports whether exactly one failover lies between m and now. After two an LSN
// proves nothing about m, because the first standby may have lacked what was written at m.
func (m WALPosition) isOneFailoverBefore(now WALPosition) bool {
	before, _ := strconv.ParseUint(m.Timeline, 16, 32) // 0 if it is not known
	after, _ := strconv.ParseUint(now.Timeline, 16, 32)
	return m.System == now.System && before > 0 && after == before+1
}

// SQL expressions that return a WALPosition. noPositionSQL is for Aurora, which lacks the
// functions.
const (
	positionSQL = `case when pg_is_in_recovery() then 'standby' else
		left(pg_walfile_name(pg_current_wal_flush_lsn()), 8) || ' ' ||
		(pg_current_wal_flush_lsn() - '0/0')::bigint || '@' ||
		(select system_identifier from pg_control_system()) end`
	noPositionSQL = "case when pg_is_in_recovery() then 'standby' else '' end"
)

// ErrStandby means that the server is a standby, which does not list prepared transactions.
var ErrStandby = errors.New("the server is a standby: want the primary")

func parsePosition(text string) (m WALPosition, err error) {
	switch text {
	case "":
		return m, nil
	case "standby":
		return m, ErrStandby
	}
	text, m.System, _ = strings.Cut(text, "@")
	_, err = fmt.Sscan(text, &m.Timeline, &m.LSN)
	return m, err
}
