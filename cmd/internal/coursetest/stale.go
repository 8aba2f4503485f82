package coursetest

import (
	"slices"
	"time"
)

// A staleScript delivers a response to one proposal during the same phase of a later one. It
// controls that phase in the last participant's instance, at the two acceptors that are up:
//
//	proposal   late acceptor         prompt acceptor
//	first      its response is held  rejects
//	second     rejects, at the end   grants, right after the held response is delivered
//
// The second proposal never gets a quorum. A program that counts the stale response therefore
// violates safety however late it acts: no later response can justify what it sends.
//
// If the held response is a rejection, both acceptors grant the second proposal. If the program
// stalls without the held response, it gets that response, and the plan counts as untested.
type staleScript struct {
	response      string // the type of the stale response
	late, prompt  string
	first, second int // proposal numbers; 0 until the program has used them
	held          []func()
	isDelivered   bool      // the program has the stale response, and the prompt acceptor's
	deadline      time.Time // when the second proposal is rejected at the latest
}

// scriptedParticipant is the last one, so that a false quorum for it completes the transaction.
func scriptedParticipant() string { return participants[len(participants)-1] }

// controls reports whether the script applies to a request. A nil script applies to none.
func (s *staleScript) controls(h *message) bool {
	if s == nil || h.Participant != scriptedParticipant() {
		return false
	}
	if s.response == "accepted" {
		return h.Type == "accept"
	}
	return h.Type == "prepare"
}

// observe learns the proposal numbers from a request.
func (s *staleScript) observe(h *message, timeout time.Duration) {
	switch {
	case !s.controls(h): // the script does not cover this request
	case s.first == 0:
		s.first = h.Proposal
	case s.second == 0 && h.Proposal > s.first+1: // the competing proposer has first+1
		s.second, s.deadline = h.Proposal, time.Now().Add(timeout)
	}
}

// endsSecond reports whether the response to a request is the rejection of the second proposal.
func (s *staleScript) endsSecond(q *peerRequest) bool {
	return s.controls(q.message) && s.response != "rejected" && q.Proposal == s.second &&
		q.dest == s.late
}

// rejects reports whether a competing proposer gets to the acceptor before a request does.
func (s *staleScript) rejects(q *peerRequest) bool {
	return s.endsSecond(q) || s.controls(q.message) && q.Proposal == s.first &&
		(q.dest == s.prompt || s.response == "rejected")
}

// urgency withholds the rejection of the second proposal until the program has had its chance to
// act on a false quorum.
func (s *staleScript) urgency(q *peerRequest) urgency {
	switch t := q.txn; {
	case !s.endsSecond(q), t.instances[q.Participant].newest > s.second, len(t.said) > 0:
		return now
	case s.isComplete(t):
		return last
	}
	return withheld
}

// isComplete reports whether the stale response is delivered, and no other instance still waits
// for a quorum in that phase.
func (s *staleScript) isComplete(t *txn) bool {
	return s.isDelivered && !slices.ContainsFunc(participants, func(p string) bool {
		i := t.instances[p]
		responses := i.promises
		if s.response == "accepted" {
			responses = i.accepted
		}
		return p != scriptedParticipant() && i.newest > 0 && len(responses[i.newest]) < majority
	})
}

// deliver sends or holds the response to a request.
func (s *staleScript) deliver(q *peerRequest, send func()) {
	switch {
	case !s.controls(q.message): // sent at once, below
	case q.Proposal == s.first && q.dest == s.late:
		s.held = append(s.held, send)
		return
	case q.Proposal == s.second && q.dest == s.prompt && s.isHolding():
		s.release()
		s.isDelivered = true
		q.txn.met = s.response == "rejected"
	case s.endsSecond(q) && s.isComplete(q.txn):
		q.txn.met = true
	}
	send()
}

func (s *staleScript) isHolding() bool { return s != nil && len(s.held) > 0 }

// release sends the held responses.
func (s *staleScript) release() {
	for _, send := range s.held {
		send()
	}
	s.held = nil
}

// remark returns what the report should say about the finished transaction, or "".
func (s *staleScript) remark(t *txn, isViolated bool) string {
	const remedy = ": compare the proposal_id of each response with the current proposal"
	switch {
	case s == nil || !s.isDelivered: // the program got no stale response
	case isViolated:
		return "before the violation, it received " + s.response + " for an older proposal" + remedy
	case s.response == "rejected" && t.instances[scriptedParticipant()].newest > s.second:
		return "it abandoned a proposal after the rejection of an older one, which is safe, but can " +
			"prevent progress" + remedy
	}
	return ""
}
