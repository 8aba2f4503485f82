package coursetest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxoscommit/checker"
)

// requests is the number of requests in one acceptor trial.
const requests = 40

// promised is the state that an acceptor must keep for one instance.
type promised struct {
	number   int    // the highest that it has promised or accepted
	proposer string // the holder of this promise
	accepted int    // the accepted proposal, or 0
	value    string
	kills    int      // the number of kills at the last response
	promise  []string // the request and response of the promise
	accept   []string // the request and response of the acceptance
}

// ask is a prepare or accept request.
type ask struct {
	kind        string // prepare or accept
	proposer    string
	participant string
	number      int
	value       string
	text        string
}

// answers maps each request to its positive response.
var answers = map[string]string{"prepare": "promise", "accept": "accepted"}

// highest formats the promised number.
func (s *promised) highest() string {
	if s.number == 0 {
		return "none"
	}
	return strconv.Itoa(s.number)
}

// testAcceptor acts as two proposers that send prepare and accept with random numbers, and
// occasionally kills the program. Each proposal has one value. Sometimes the second proposer reuses
// a number of the first.
func testAcceptor(g *trial) error {
	if err := g.init("a1"); err != nil {
		return err
	}
	g.report.Games++
	a := &acceptorTrial{trial: g, asks: map[int]ask{}, state: map[string]*promised{"p1": {}, "p2": {}}}
	for i := range requests {
		if g.config.Restarts && i > 0 && g.rng.IntN(10) == 0 {
			g.killed = true
			g.program.kill()
			if err := a.await(0, g.timeout()); err != nil { // its output before the kill
				return err
			}
			if err := g.restart(); err != nil {
				return err
			}
		}
		g.report.Requests++
		if err := a.request(i); err != nil {
			return err
		}
	}
	return a.trySecondTransaction()
}

// acceptorTrial is a trial of an acceptor.
type acceptorTrial struct {
	*trial
	asks   map[int]ask // pending requests, by msg_id
	state  map[string]*promised
	shared bool // the second proposer has used a number of the first
}

// request sends a random request, and waits for the response if one is required. Optional responses
// may arrive later.
func (a *acceptorTrial) request(i int) error {
	participant := participants[a.rng.IntN(2)]
	s := a.state[participant]
	q := ask{
		kind: "prepare", proposer: "c1", participant: participant,
		number: max(1, s.number-2+a.rng.IntN(5)),
	}
	least := s.number + 1
	switch {
	// Reuse only a number without an accepted value. The second proposer would learn that value, and
	// no harm could follow.
	case s.number > s.accepted && (!a.shared || a.rng.IntN(5) == 0):
		q.number, q.proposer, a.shared = s.number, "c2", true
	case i > 0 && a.rng.IntN(2) == 0:
		q.kind, least = "accept", s.number
		q.value = []string{"commit", "abort"}[(q.number+int(participant[1]))%2]
	}
	fields := map[string]any{
		"txn_id": "txn1", "participant": participant, "proposal_id": q.number,
	}
	if q.value != "" {
		fields["value"] = q.value
	}
	id, text := a.send(q.proposer, a.self, q.kind, fields)
	q.text = text
	a.asks[id] = q
	if q.number < least {
		return nil
	}
	wait := a.timeout()
	if again := a.sendProbe(); again > 0 {
		if err := a.await(again, wait); err != nil {
			return err
		}
		wait = a.grace()
	}
	if err := a.await(id, wait); err != nil {
		return err
	}
	if _, open := a.asks[id]; open {
		return a.silent("%s in response to %s with proposal %d for %s (highest promise: "+
			"%s)", answers[q.kind], q.kind, q.number, participant, s.highest())
	}
	return nil
}

// await checks the program's responses until it has answered request id, or wait has elapsed.
func (a *acceptorTrial) await(id int, wait time.Duration) error {
	for deadline := time.Now().Add(wait); ; {
		if _, open := a.asks[id]; !open && id != 0 {
			if _, open := a.sent[id]; !open {
				return nil
			}
		}
		h, err := a.receive(time.Until(deadline))
		if err != nil || h == nil {
			return err
		}
		if h.InReplyTo == nil {
			continue
		}
		q, asked := a.asks[*h.InReplyTo]
		delete(a.asks, *h.InReplyTo)
		if asked {
			if err := a.check(&q, h); err != nil {
				return err
			}
		}
	}
}

// blame returns the property that a contradiction violates: Durability if the acceptor was killed
// in between, and otherwise Agreement.
func (a *acceptorTrial) blame(s *promised) checker.Property {
	if s.kills < a.report.Kills {
		return checker.Durability
	}
	return checker.Agreement
}

// check compares a response with the program's earlier ones.
func (a *acceptorTrial) check(q *ask, h *message) error {
	s := a.state[q.participant]
	does := map[string]string{"promise": "promises", "accepted": "accepts"}[h.Type]
	switch {
	case h.Type == "error" && s.number == 0:
		return a.silent("%s in response to %s, and received an error", answers[q.kind], q.kind)
	case does == "": // a rejection
		if q.number > s.number || q.kind == "accept" && q.number == s.number {
			a.markImplemented()
			return a.contradicts(slices.Concat(s.promise, s.accept), checker.NonBlocking,
				"it answered %s of proposal %d for %s with %q, but its highest promise is %d",
				q.kind, q.number, q.participant, h.Type, s.number)
		}
		return nil
	case h.Type != answers[q.kind]:
		return a.violation(checker.Contract, "it answered %s with %q", q.kind, h.Type)
	}
	a.markImplemented()
	switch {
	case q.number < s.number:
		return a.contradicts(s.promise, a.blame(s), "it %s proposal %d of %s, having promised %d", does,
			q.number, q.participant, s.number)
	case h.Proposal != q.number:
		return a.violation(checker.Contract,
			"its response to proposal %d has proposal_id %d", q.number, h.Proposal)
	case q.number == s.number && q.proposer != s.proposer:
		return a.contradicts(s.promise, a.blame(s), "it %s proposal %d of %s to %s, having promised "+
			"it to %s: if others do so too, one proposer commits and the other aborts", does, q.number,
			q.participant, q.proposer, s.proposer)
	case q.kind == "accept":
		return a.accepted(q, h, s)
	}
	return a.promised(q, h, s)
}

// accepted checks the response to an accept.
func (a *acceptorTrial) accepted(q *ask, h *message, s *promised) error {
	if h.Value != q.value {
		return a.violation(checker.Contract,
			"it accepted %q in proposal %d, but the request had %q", h.Value,
			q.number, q.value)
	}
	said := []string{q.text, h.text}
	*s = promised{
		number: q.number, proposer: q.proposer, accepted: q.number, value: q.value,
		kills: a.report.Kills, promise: said, accept: said,
	}
	return nil
}

// quoted formats an accepted value.
func quoted(value string) string {
	if value == "" {
		return "nothing"
	}
	return fmt.Sprintf("%q", value)
}

// reported returns the accepted value that a promise reports, or "" if there is none.
func reported(h *message) string {
	if value := strings.Trim(string(h.Accepted), `"`); value != "null" {
		return value
	}
	return ""
}

// promised checks the response to a prepare.
func (a *acceptorTrial) promised(q *ask, h *message, s *promised) error {
	value := reported(h)
	switch {
	case value != s.value:
		return a.contradicts(s.accept, a.blame(s), "its promise reports %s as accepted for %s, but it "+
			"had accepted %s", quoted(value), q.participant, quoted(s.value))
	case value != "" && h.AcceptID == nil:
		a.remark("its promises have no accepted_proposal_id: a proposer that receives two values " +
			"cannot tell which one to propose")
	case value != "" && *h.AcceptID != s.accepted:
		return a.contradicts(s.accept, a.blame(s), "its promise reports proposal %d as accepted for "+
			"%s, but it had accepted %d", *h.AcceptID, q.participant, s.accepted)
	}
	s.number, s.proposer, s.kills = q.number, q.proposer, a.report.Kills
	s.promise = []string{q.text, h.text}
	return nil
}

// trySecondTransaction sends an unknown message, and then a prepare for a second transaction. An
// acceptor that follows the course's text ignores txn_id, which earns a remark and not a violation.
func (a *acceptorTrial) trySecondTransaction() error {
	a.send("c1", a.self, "no_such_message", nil)
	id, _ := a.send("c1", a.self, "prepare", map[string]any{
		"txn_id": "txn2", "participant": "p1", "proposal_id": 1,
	})
	for deadline := time.Now().Add(a.timeout()); ; {
		h, err := a.receive(time.Until(deadline))
		if err != nil {
			return err
		}
		if h == nil || h.answers(id) && (h.Type != "promise" || reported(h) != "") {
			a.remark("it keeps one promise per participant, not per txn_id: a second transaction gets the " +
				"outcome of the first, or none")
		}
		if h == nil || h.answers(id) {
			return nil
		}
	}
}
