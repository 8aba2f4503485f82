package workloads

import (
	"fmt"
	"strings"
)

// A txn is an operation that both sends and polls. It depends on the senders of the messages that
// it polled.
type txn struct {
	call   int32
	line   Line
	polled []place
	latest int32 // The latest invocation among itself and its transitive dependencies.
	via    int32 // The element of polled that leads to that invocation, or -1.
	state  visit
}

type visit uint8

const (
	entered visit = iota + 1
	left
)

// txn records an operation with the messages that it sent and polled.
func (k *kafka) txn(op *Op, sent, seen []place) {
	k.txns = append(k.txns, txn{call: op.Call, line: op.Ended, polled: seen, latest: op.Call, via: -1})
	for _, p := range sent {
		k.at(p).txn = int32(len(k.txns))
	}
	for _, p := range seen {
		if k.at(p).txn == int32(len(k.txns)) {
			k.wrong.add("Precommitted read: line %d polled %s of key %s, which it sent itself. No client "+
				"may observe a message before its transaction commits.",
				op.Ended, k.text(p), k.logs[p.key].name)
		}
	}
}

func (k *kafka) at(p place) *message { return &k.logs[p.key].of[p.message] }

func (k *kafka) text(p place) named { return k.logs[p.key].values.text(int(p.message)) }

// findCycles looks for cycles of read dependencies (G1c). It also looks for a poll that returned
// before one of its transitive dependencies was invoked.
func (k *kafka) findCycles() {
	for i := range k.txns {
		k.visit(int32(i))
	}
	for _, l := range k.logs {
		for n := range l.of {
			m := &l.of[n]
			if m.txn == 0 || m.polled == 0 {
				continue
			}
			if t := &k.txns[m.txn-1]; t.via >= 0 && m.polled < t.latest {
				k.wrong.add("Line %d polled %s of key %s, which line %d sent.%s That began only after line %d.",
					m.polledBy, l.values.text(n), l.name, t.line, k.chain(m.txn-1), m.polledBy)
			}
		}
	}
}

// chain describes the path from a transaction to its latest-invoked dependency.
func (k *kafka) chain(t int32) string {
	var said strings.Builder
	for t >= 0 && k.txns[t].via >= 0 {
		p := k.txns[t].polled[k.txns[t].via]
		fmt.Fprintf(&said, " Line %d polled %s of key %s, which line %d sent.", k.txns[t].line, k.text(p),
			k.logs[p.key].name, k.at(p).asked)
		t = k.at(p).txn - 1
	}
	return said.String()
}

// visit is a depth-first search from a transaction, which reports a back edge as a cycle. It is
// iterative, because paths can be long.
func (k *kafka) visit(first int32) {
	type step struct{ txn, next int32 }
	if k.txns[first].state != 0 {
		return
	}
	k.txns[first].state = entered
	path := []step{{txn: first}}
	for len(path) > 0 {
		at := &path[len(path)-1]
		t := &k.txns[at.txn]
		if int(at.next) == len(t.polled) {
			t.state = left
			path = path[:len(path)-1]
			continue
		}
		m := k.at(t.polled[at.next])
		latest := m.call
		if before := m.txn - 1; before >= 0 && before != at.txn {
			switch k.txns[before].state {
			case 0:
				k.txns[before].state = entered
				path = append(path, step{txn: before})
				continue // This message is revisited afterward.
			case entered:
				var lines []string
				for i := len(path) - 1; ; i-- {
					line := k.txns[path[i].txn].line
					lines, k.wrong.lines = append(lines, fmt.Sprint(line)), append(k.wrong.lines, line)
					if path[i].txn == before {
						break
					}
				}
				k.wrong.add("Dependency cycle (G1c): each of the transactions of lines %s polled a message "+
					"of the next, and the last polled a message of the first.",
					strings.Join(lines, ", "))
			case left:
				latest = k.txns[before].latest
			}
		}
		if latest > t.latest {
			t.latest, t.via = latest, at.next
		}
		at.next++
	}
}
