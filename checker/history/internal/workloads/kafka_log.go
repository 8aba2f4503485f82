package workloads

import (
	"cmp"
	"encoding/json"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// A log has the messages of a key.
type log struct {
	key    int32
	name   string
	values values
	of     []message // By value.
	top    position  // The highest offset that was polled.
	polled int32     // The latest call of a poll that could see the whole log.
	jumps  []jump
	moved  findings // Messages at two offsets.
}

// A message is the state of a message that was sent or polled.
type message struct {
	offset         int64
	placed         Line             // The line that gives the offset, or 0.
	end            events.EventType // How its send completed; 0 if there is no send.
	call, returned int32
	asked          Line  // The line of the send.
	polled         int32 // When the first poll that contains it returned; 0 if none has.
	polledBy       Line  // The line of its return.
	txn            int32 // The sending operation, from 1, if that operation also polled.
	ended          Line  // The last line of the send.
	previous       int32 // The message that its client sent to the log before it, from 1.
	resent         bool  // It was sent twice, so the offset may belong to either send.

	// For an indeterminate send: the offset that it reported, and the line of that report, or 0.
	tentative   int64
	tentativeBy Line
}

// A place identifies a message.
type place struct{ key, message int32 }

// A jump is a pair of consecutive polled offsets with a gap between them.
type jump struct{ from, to position }

// message returns the number of a message.
func (l *log) message(value json.RawMessage) int32 {
	n, added := l.values.number(value)
	if added {
		l.of = append(l.of, message{})
	}
	return n
}

// place records the offset of a message.
func (l *log) place(n int32, offset int64, line Line) {
	m := &l.of[n]
	if m.placed == 0 {
		m.offset, m.placed = offset, line
	} else if m.offset != offset {
		l.moved.add("Duplicate: message %s of key %s is at offset %d on line %d, but at offset %d on "+
			"line %d.",
			l.values.text(int(n)), l.name, m.offset, m.placed, offset, line)
	}
}

// checkSendOrder checks that the offsets of each client's sends increase. It needs the whole
// history, because only a poll reveals the offset of a send that timed out. Such a send may land
// after later ones, but has no successor here: its client continues as a new process.
func (l *log) checkSendOrder(wrong *findings) {
	hasOffset := func(m *message) bool { return m.placed > 0 && !m.resent }
	for i := range l.of {
		m := &l.of[i]
		if !hasOffset(m) {
			continue
		}
		previous := m.previous
		for previous > 0 && !hasOffset(&l.of[previous-1]) {
			previous = l.of[previous-1].previous
		}
		if previous == 0 {
			continue
		}
		if last := &l.of[previous-1]; last.offset >= m.offset {
			wrong.add("Nonmonotonic send: line %d sent to offset %d of key %s, but the same client "+
				"already got offset %d on line %d.", m.ended, m.offset, l.name, last.offset, last.ended)
		}
	}
}

// check checks a whole log. It returns how many acknowledged messages no client had an opportunity
// to poll, and how many were polled.
func (l *log) check(wrong *findings) (unseen, seen int) {
	wrong.join(&l.moved)
	var order []int32 // The messages with known offsets, sorted by offset.
	for i := range l.of {
		m := &l.of[i]
		text := l.values.text(i)
		if m.placed > 0 {
			order = append(order, int32(i))
		}
		switch {
		case m.polled > 0 && m.end == 0:
			wrong.add("Line %d polled %s of key %s, which no client sent.", m.polledBy, text, l.name)
		case m.polled > 0 && m.end == events.Fail:
			wrong.add("Aborted read: line %d polled %s of key %s, but its send on line %d failed.",
				m.polledBy, text,
				l.name, m.asked)
		case m.polled > 0 && m.polled < m.call:
			wrong.add("Line %d polled %s of key %s before line %d began to send it.", m.polledBy, text,
				l.name, m.asked)
		case m.polled > 0:
			seen++
		case m.end != events.OK: // An unacknowledged message may be lost.
		case m.placed > 0 && m.offset < l.top.offset:
			wrong.add("Lost write: line %d sent %s to offset %d of key %s, but no client polled it, "+
				"although line %d polled offset %d.", m.asked, text, m.offset, l.name, l.top.line, l.top.offset)
		case m.returned < l.polled:
			wrong.add("Unseen message: line %d sent %s to key %s, but no client polled it, although there "+
				"were later polls.",
				m.asked, text, l.name)
		default:
			unseen++
		}
	}
	slices.SortFunc(order, func(a, b int32) int { return cmp.Compare(l.of[a].offset, l.of[b].offset) })
	for i := 1; i < len(order); i++ {
		if a, b := &l.of[order[i-1]], &l.of[order[i]]; a.offset == b.offset {
			wrong.add("Inconsistent offsets: offset %d of key %s has message %s on line %d, but %s on "+
				"line %d.", a.offset,
				l.name, l.values.text(int(order[i-1])), a.placed, l.values.text(int(order[i])), b.placed)
		}
	}
	for _, j := range l.jumps {
		next, _ := slices.BinarySearchFunc(order, j.from.offset+1, func(n int32, offset int64) int {
			return cmp.Compare(l.of[n].offset, offset)
		})
		if next == len(order) {
			continue // The message at the end of the jump is at another offset too.
		}
		if m := &l.of[order[next]]; m.offset < j.to.offset {
			wrong.add("Poll skip: line %d polled offset %d of key %s directly after offset %d (line %d), "+
				"and skipped %s at offset %d (line %d).", j.to.line, j.to.offset, l.name, j.from.offset,
				j.from.line, l.values.text(int(order[next])), m.offset, m.placed)
		}
	}
	return unseen, seen
}
