package events

import (
	"strconv"
	"strings"
	"time" //nolint:depguard // To format dates, not to read a clock.
)

// A Timestamp is a time that a file states. The zero value means that it states none.
type Timestamp struct {
	Nanos int64
	Unit  int64 // Nanoseconds per unit of the file, which is a power of ten; or DateUnit.
}

// DateUnit is the Unit of a timestamp that was written as a date.
const DateUnit = -1

// String returns a number in the unit of the file, a date in UTC, or "?".
func (t Timestamp) String() string {
	switch t.Unit {
	case 0:
		return "?"
	case DateUnit:
		return time.Unix(0, t.Nanos).UTC().Format(time.RFC3339Nano)
	}
	sign, n, unit := "", uint64(t.Nanos), uint64(t.Unit)
	if t.Nanos < 0 {
		sign, n = "-", -n
	}
	fraction := strings.TrimRight(strconv.FormatUint(unit+n%unit, 10)[1:], "0")
	return strings.TrimSuffix(sign+strconv.FormatUint(n/unit, 10)+"."+fraction, ".")
}

// Seconds returns the Unix time of a date in the form of JSON or SQL. Without a zone it is in UTC.
func Seconds(date string) (seconds int64, ok bool) {
	for _, layout := range []string{
		time.RFC3339, time.DateOnly + "T" + time.TimeOnly, time.DateOnly,
		time.DateTime, time.DateTime + "Z07", time.DateTime + "Z07:00",
	} {
		if t, err := time.Parse(layout, date); err == nil {
			return t.Unix(), true
		}
	}
	return 0, false
}

// Logged returns the time that the file states. Time may have been estimated or adjusted.
func (e *Event) Logged() Timestamp { return e.logged }

// SetLogged sets the time that the file states.
func (e *Event) SetLogged(t Timestamp) { e.logged = t }
