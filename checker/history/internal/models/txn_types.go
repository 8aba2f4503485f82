package models

import (
	"regexp"
	"strconv"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// quotedScalar matches a JSON string that spells a number or a Boolean.
var quotedScalar = regexp.MustCompile(`^"(true|false|-?(0|[1-9]\d*)(\.\d+)?)"$`)

// checkTypes returns an error if a read saw a written value in another type, as "2" for 2. Drivers
// return numbers as text, so that is no evidence against the store.
func (t *transactions) checkTypes() error {
	for i := range t.txns {
		for _, op := range t.txns[i].Ops {
			for _, n := range op.Saw {
				if t.all[n].writes > 0 {
					continue
				}
				if written, ok := t.writtenInOtherType(op.Key, t.value(n)); ok {
					return events.Errorf(0, "key %s was written as %s, and read as %s: convert both to "+
						"one type before you record them", events.Quoted(t.l.Cells[op.Key]), written, t.value(n))
				}
			}
		}
	}
	return nil
}

// writtenInOtherType adds or removes the quotes of a value, and returns the write of a cell that
// equals the result.
func (t *transactions) writtenInOtherType(cell int32, saw string) (written string, ok bool) {
	other := strconv.Quote(saw)
	if quotedScalar.MatchString(saw) {
		other = saw[1 : len(saw)-1]
	} else if !quotedScalar.MatchString(other) {
		return "", false
	}
	v, _ := t.l.value([]byte(other))
	n, ok := t.numberOf[search.Content{Cell: cell, Value: v}]
	return t.value(n), ok && t.all[n].writes > 0
}
