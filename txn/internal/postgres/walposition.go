package postgres

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// WALPosition is a place in the log of a PostgreSQL. A failover begins a new timeline. A disk that is
// restored from a snapshot is on the same timeline, at an earlier position.
type WALPosition struct {
	Timeline string // "" if unknown
	LSN      int64

	// If a PREPARE had to wait for standbys: the log position right after it, and the time.
	PrepareLSN int64 // 0 if unknown
	preparedAt time.Time
}

// FirstTimeline is that of a PostgreSQL that has never failed over.
const FirstTimeline = "00000001"

// mayHaveLost tells whether a database that is at now may have lost what it had at m.
func (m WALPosition) mayHaveLost(now WALPosition) bool {
	return m.Timeline != "" && now.Timeline != "" &&
		(m.Timeline != now.Timeline || now.LSN < m.LSN)
}

// isOneFailoverBefore tells whether exactly one failover lies between m and now. After two failovers a position
// proves nothing about m, because the first standby may have lacked what was written at m.
func (m WALPosition) isOneFailoverBefore(now WALPosition) bool {
	before, _ := strconv.ParseUint(m.Timeline, 16, 32) // 0 if it is not known
	after, _ := strconv.ParseUint(now.Timeline, 16, 32)
	return before > 0 && after == before+1
}

// SQL expressions that return a moment. pgNoMoment is for Aurora, which lacks these functions.
const (
	positionSQL = `case when pg_is_in_recovery() then 'standby' else
		left(pg_walfile_name(pg_current_wal_flush_lsn()), 8) || ' ' ||
		(pg_current_wal_flush_lsn() - '0/0')::bigint end`
	noPositionSQL = "case when pg_is_in_recovery() then 'standby' else '' end"
)

// ErrStandby says that a PostgreSQL is a standby, which does not list prepared transactions.
var ErrStandby = errors.New("this PostgreSQL is a standby")

func parsePosition(text string) (m WALPosition, err error) {
	switch text {
	case "":
		return m, nil
	case "standby":
		return m, ErrStandby
	}
	_, err = fmt.Sscan(text, &m.Timeline, &m.LSN)
	return m, err
}
