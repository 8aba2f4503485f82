package reader

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// Research tools for isolation write transactions by session, without times. A line is one step: a
// read or a write, with the key, the value, the session and the transaction. An aborted transaction
// is -1:
//
//	w(1,7,0,3)
//	r(2,0,0,3)
//
// Or a step has a key and a value, and lines divide transactions (---) and sessions (===). If 0 is
// never written to a key, a read of 0 means that the key is empty.

// sessions collects the transactions of such a file.
type sessions struct {
	txns     []*sessionTxn
	of       map[[2]int64]*sessionTxn // By session and number.
	at       [2]int64                 // Those of the next step, where lines divide them.
	zeroKeys map[int64]bool           // The keys to which 0 was written.
}

// A sessionTxn is a transaction of a session.
type sessionTxn struct {
	line    int
	session int64
	aborted bool
	steps   []sessionStep
}

// A sessionStep reads or writes a value.
type sessionStep struct {
	write      bool
	key, value int64
}

// sessionLine reads a step of a transaction, and reports whether the line is one.
func (p *parser) sessionLine(text []byte) (bool, error) {
	s := &p.sessions
	ends := bytes.HasPrefix(text, []byte("==="))
	if p.form == FormSessions && (ends || bytes.HasPrefix(text, []byte("---"))) {
		s.at[1]++
		if ends {
			s.at[0]++
		}
		return true, nil
	}
	words := strings.FieldsFunc(strings.ToLower(string(text)), func(c rune) bool {
		return strings.ContainsRune(" (),;\t", c)
	})
	if len(words) != 3 && len(words) != 5 || words[0] != "r" && words[0] != "w" {
		return false, nil
	}
	numbers := make([]int64, 0, 4)
	for _, word := range words[1:] {
		n, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return false, nil //nolint:nilerr // It is another line.
		}
		numbers = append(numbers, n)
	}
	if len(numbers) == 2 {
		numbers = append(numbers, s.at[:]...)
	}
	s.step(p.in.line, sessionStep{words[0] == "w", numbers[0], numbers[1]}, [2]int64(numbers[2:]))
	return true, p.begin(FormSessions)
}

// step adds a step to the transaction of that session and number.
func (s *sessions) step(line int, step sessionStep, of [2]int64) {
	aborted := of[1] == -1
	if aborted { // Each may stand for itself.
		of[1] -= int64(len(s.txns))
	}
	txn := s.of[of]
	if txn == nil {
		if s.of == nil {
			s.of, s.zeroKeys = map[[2]int64]*sessionTxn{}, map[int64]bool{}
		}
		txn = &sessionTxn{line: line, session: of[0], aborted: aborted}
		s.of[of] = txn
		s.txns = append(s.txns, txn)
	}
	txn.steps = append(txn.steps, step)
	s.zeroKeys[step.key] = s.zeroKeys[step.key] || step.write && step.value == 0
}

// operations returns the transactions, which all run at once. But those of one session follow each
// other. All checkers see this, because each transaction gets two more steps: it reads a key of its
// session, in which the one before has written its number, and writes its own.
func (s *sessions) operations() (all []operation) {
	before := map[int64]any{} // By session: what its last transaction wrote to its key.
	for i, txn := range s.txns {
		var text events.TxnText
		if key := fmt.Sprint("session ", txn.session); !txn.aborted {
			text.Add("r", key, nil, before[txn.session])
			text.Add("w", key, i, i)
			before[txn.session] = i
		}
		for _, step := range txn.steps {
			switch {
			case step.write:
				text.Add("w", step.key, step.value, step.value)
			case step.value == 0 && !s.zeroKeys[step.key]:
				text.Add("r", step.key, nil, nil)
			default:
				text.Add("r", step.key, nil, step.value)
			}
		}
		invoke := events.Event{Process: i, Type: events.Invoke, F: "txn", Line: txn.line}
		end := invoke
		invoke.Value = events.Listed(text.Asked...)
		end.Type, end.Value = events.OK, events.Listed(text.Answer...)
		if txn.aborted {
			end.Type = events.Fail
		}
		all = append(all, operation{invoke: invoke, done: end, end: instant{ns: 1}})
	}
	return all
}
