package model

import (
	"fmt"
	"strconv"
	"strings"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/reader"
)

// unwritten has the values that operations observed, and that none tried to write. Such a value
// may be an initial one, a stand-in for null, another spelling, a wrapper or an error's text. So a
// violation must also exist without them, unless the file is Jepsen's or the user vouches for them.
//
// A value that no operation wrote can also be an error, or another spelling, as "7" is of 7. It is
// in doubt for a register or a queue. For a queue, naming the column with --field settles it. There
// is no doubt about a positive integer in a log that writes such integers, or about an object in a
// log that writes objects. In JSON events only a zero value, -1 or a text such as timeout is in
// doubt, and in Jepsen's files nothing is.
type unwritten struct {
	Values   map[int64]bool
	Question string
}

// DoubtsUnwritten reports whether an unwritten value may stand for something else.
func (l *Loader) DoubtsUnwritten() bool {
	return l.File != nil && l.Form != reader.FormJepsen && l.Assume && !l.InitialGiven
}

// IsPositive reports whether a value is a positive integer, which is no stand-in for null.
func IsPositive(value string) bool {
	n, err := strconv.ParseInt(value, 10, 64)
	return err == nil && n > 0
}

// AskAboutElement asks about a value from a queue, unless the user has named its column.
func (l *Loader) AskAboutElement(line int, value string) {
	if asNull, asItIs := l.File.ResultFlags(events.Clip(value, events.ShortText)); asItIs != "" {
		l.AskAbout(line, value, asNull, asItIs)
	}
}

// AskAbout sets the question, if the value is the first that may stand for something else. asNull
// is the flag which says that it stands for null, and otherwise names the remaining choices.
func (l *Loader) AskAbout(line int, value, asNull, otherwise string) {
	if l.Unwritten.Question != "" || !l.File.MayStandIn(value) {
		return
	}
	l.Unwritten.Question = fmt.Sprintf("what %s in line %d stands for, as no operation wrote it: "+
		"pass %s if nothing was found, or write each value in one way, or else pass %s",
		events.Clip(value, events.ShortText), line, asNull, otherwise)
}

// PlainKind returns '1' for a positive integer, '{' for an object with fields, and otherwise 0.
// Among written values of such a kind, another stands for itself, unless it is the initial value.
func (s *names) PlainKind(v int64) byte {
	if n, ok := AsCount(v); ok && n > 0 {
		return '1'
	}
	if strings.HasPrefix(s.Words[v], `{"`) {
		return '{'
	}
	return 0
}
