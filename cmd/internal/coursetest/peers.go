package coursetest

import (
	"cmp"
	"slices"

	"paxoscommit/checker"
)

// txn is a transaction that the program coordinates.
type txn struct {
	plan
	begin     int    // msg_id of its paxos_commit_begin
	answered  string // the line that answers it
	id        string // its txn_id, once the program has sent it
	trouble   string // its faults, as the end of a sentence
	said      map[bool][]string
	told      map[string]bool   // participants that have received the outcome
	votes     map[string]string // received by the program
	no        bool              // one of these is no
	instances map[string]*instance
	rejected  map[string][]string // by participant: the last rejected proposal, and its answer
	met       bool                // a competing proposer has acted, or the script has run to its end
	script    *staleScript        // nil unless the plan has a stale response
}

// peerRequest is a request from the program to a participant or an acceptor.
type peerRequest struct {
	*message
	txn *txn
}

// peers acts as the participants and acceptors for a coordinator that does not simulate them.
type peers struct {
	*trial
	txns  []*txn
	asked []*peerRequest
	down  string // the acceptor that does not respond
}

// txn returns the transaction that a message is about: the last one, unless its txn_id names
// another.
func (o *peers) txn(h *message) *txn {
	last := o.txns[len(o.txns)-1]
	for _, t := range o.txns {
		if h.TxnID != "" && h.TxnID == t.id {
			return t
		}
	}
	last.id = cmp.Or(last.id, h.TxnID)
	return last
}

// take handles a line that the program has written to a peer, or in a peer's name.
func (o *peers) take(h *message) error {
	all := slices.Concat(participants, acceptors)
	switch {
	case slices.Contains(all, h.src) && !o.outside:
		o.inside, o.asked = true, nil
	case o.inside || !slices.Contains(all, h.dest): // no simulated peer receives this line
	default:
		t := o.txn(h)
		if h.Type == "prepare" || h.Type == "accept" {
			if err := o.check(t, t.instances[h.Participant], h); err != nil {
				return err
			}
			t.script.observe(h, o.timeout())
		}
		o.asked = append(o.asked, &peerRequest{h, t})
	}
	return nil
}

// check validates a prepare or an accept against the responses that the program has received. i is
// nil for an unknown participant.
func (o *peers) check(t *txn, i *instance, h *message) error {
	n := h.Proposal
	if i == nil || n < 1 || h.Type == "accept" && h.Value != "commit" && h.Value != "abort" {
		return o.violation(checker.Contract, "its %s has participant %q, proposal_id %d, value %q: want "+
			"one of the participants, a number from 1, and in accept commit or abort", h.Type,
			h.Participant, n, h.Value)
	}
	if h.Type == "prepare" {
		if n <= i.before {
			o.remark("after a kill it reuses proposal numbers: a response to an old proposal could count " +
				"for a new one")
		}
		i.newest = max(i.newest, n)
		return nil
	}
	before := i.proposed[n]
	switch {
	case before.value != "" && before.value != h.Value:
		return o.contradicts(before.lines, checker.Agreement,
			"it proposed %q for %s in proposal %d, after proposing %q in it", h.Value, h.Participant, n,
			before.value)
	case before.value != "":
		return nil
	case len(i.promises[n]) < majority:
		return o.contradicts(i.lines(n), checker.Agreement, "it proposed %q for %s in proposal %d with "+
			"only %d of 3 promises: no majority", h.Value, h.Participant, n,
			len(i.promises[n]))
	case !i.allows(n, h.Value, t.votes[h.Participant]):
		if vote := t.votes[h.Participant]; vote != "can_commit_yes" && h.Value == "commit" {
			return o.contradicts(i.lines(n), checker.Validity,
				"it proposed \"commit\" for %s, whose vote is %s", h.Participant, cmp.Or(vote, "missing"))
		}
		return o.contradicts(i.lines(n), checker.Agreement, "it proposed %q for %s, but the promises "+
			"that it received report another value in the highest proposal", h.Value, h.Participant)
	}
	i.proposed[n] = answer{value: h.Value, lines: []string{h.text}}
	return nil
}

// urgency specifies when a request is answered. now means immediately. decisive is for a response
// that completes a quorum: it is delayed briefly, so that an incorrect program acts too early. last
// is for a response that the program must not proceed without. withheld is for one that a
// staleScript sends only if the program stalls.
type urgency int

const (
	now urgency = iota
	decisive
	last
	withheld
	never
)

// urgency returns when a request is answered.
func (o *peers) urgency(q *peerRequest) urgency {
	t := q.txn
	i := t.instances[q.Participant]
	switch {
	case q.Type == "can_commit":
		if len(t.votes) == len(participants)-1 && t.votes[q.dest] == "" {
			return last // exposes a program that treats a missing vote as yes
		}
		return now
	case !slices.Contains(acceptors, q.dest) || i == nil:
		return now
	case q.dest == o.down:
		return never
	case t.script != nil:
		return t.script.urgency(q)
	case q.Type == "prepare" && t.same:
		if b := i.acceptors[q.dest]; q.Proposal < i.newest || b.rival {
			return now // stale: it must not count for the program's newer proposal
		}
		return last
	case q.Type == "prepare" && len(i.promises[q.Proposal]) == majority-1,
		q.Type == "accept" && len(i.accepted[q.Proposal]) == majority-1:
		return decisive
	}
	return now
}

// next returns the request to answer next and its urgency, or nil.
func (o *peers) next() (*peerRequest, urgency) {
	var list []*peerRequest
	first := never
	for _, q := range o.asked {
		switch u := o.urgency(q); {
		case u < first:
			first, list = u, []*peerRequest{q}
		case u == first && u != never:
			list = append(list, q)
		}
	}
	if len(list) == 0 {
		return nil, never
	}
	if list[0].txn.script != nil {
		return list[0], first // a reordered request would be rejected, and end a scripted proposal
	}
	return list[o.rng.IntN(len(list))], first
}

// answer responds to a request.
func (o *peers) answer(q *peerRequest) {
	o.asked = slices.DeleteFunc(o.asked, func(other *peerRequest) bool { return other == q })
	t, i := q.txn, q.txn.instances[q.Participant]
	fields := map[string]any{}
	kind := ""
	var told answer
	if t.script.rejects(q) {
		i.preempt(q.dest, q.Proposal)
	}
	switch {
	case slices.Contains(participants, q.dest):
		kind = map[string]string{
			"can_commit": "can_commit_yes", "do_commit": "have_committed", "do_abort": "have_aborted",
		}[q.Type]
		if q.Type == "can_commit" && t.refused && q.dest == participants[len(participants)-1] {
			kind = "can_commit_no"
		}
		fields["participant"] = q.dest
	case i == nil: // the remaining requests need a known instance
	case q.Type == "prepare":
		if t.same && !t.met {
			t.met = true
			*i.acceptors[q.dest] = acceptorState{number: q.Proposal, rival: true}
		}
		kind, fields, told = i.prepare(q.dest, q.Proposal)
	case q.Type == "accept":
		if t.rivals && !t.met {
			t.met = true
			quorum := slices.DeleteFunc(slices.Clone(acceptors), func(a string) bool { return a == q.dest })
			i.rival(quorum)
		}
		kind, fields = i.accept(q.dest, q.Proposal, q.Value)
	}
	if kind == "" {
		return
	}
	o.outside = true
	if i != nil {
		fields["acceptor"], fields["participant"] = q.dest, q.Participant
		fields["proposal_id"] = q.Proposal
	}
	fields["txn_id"] = q.TxnID
	if q.MsgID != nil {
		fields["in_reply_to"] = *q.MsgID
	}
	t.script.deliver(q, func() {
		_, text := o.send(q.dest, q.src, kind, fields)
		told.lines = []string{q.text, text}
		o.note(q, kind, told)
	})
}

// note records a response that the program was sent.
func (o *peers) note(q *peerRequest, kind string, told answer) {
	t, i := q.txn, q.txn.instances[q.Participant]
	switch kind {
	case "can_commit_yes", "can_commit_no":
		t.votes[q.dest] = kind
		t.no = t.no || kind == "can_commit_no"
	case "promise":
		recordAnswer(i.promises, q.Proposal, q.dest, told)
		if told.bal > 0 {
			recordAnswer(i.accepted, told.bal, q.dest, told)
		}
	case "accepted":
		told.value = q.Value
		recordAnswer(i.accepted, q.Proposal, q.dest, told)
	case "rejected":
		t.rejected[q.Participant] = told.lines
	}
}
