package harness

import (
	"fmt"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/internal/finding"
)

// queryAll sends every leader an outcome query, in the form in which a server passes it on. An
// action does not name Members, so Joined repeats them, and tells two such queries apart.
func (s *shared) queryAll(tx core.TxID, members core.Set) {
	for i := range s.cfg.Layout.Coordinators() {
		s.send(&core.Message{
			Type: core.MsgQuery, Val: core.Prepared, From: clientOf(tx), To: s.cfg.Layout.Coordinator(i),
			Tx: tx, Members: members, Joined: members,
		})
	}
}

// pendingQuery is the query that checkQueriesAnswered repeats, and what leaders have said since.
type pendingQuery struct {
	tx          core.TxID
	hasOutcome  bool
	isForgotten bool
}

// observeQuery examines the step of a node, in a run with Config.Queries. It counts the answers
// that a server passes on to a client: a leader's decision, and its "forgotten" to anyone.
func (s *nodes) observeQuery() {
	q := &s.query
	for _, d := range s.out.Decided {
		q.hasOutcome = q.hasOutcome || (d.Tx == q.tx && d.Role.Kind == core.Leader)
	}
	for _, sent := range [...][]core.Message{s.out.Send, s.out.Gated} {
		for i := range sent {
			switch m := &sent[i]; {
			case m.To.Kind == core.Resource:
				s.checkBranchName(m)
			case m.Tx != q.tx || m.From.Kind != core.Leader: // it is no answer
			case m.Type == core.MsgForgotten:
				q.isForgotten = true
			case m.To.Kind == core.Client:
				q.hasOutcome = true
			}
		}
	}
}

// checkBranchName requires that the response to a database's report of a prepared branch names the
// participants of that branch, and not those of a query. A real XID contains them, so the database
// would resolve nothing. A simulated database ignores them (mutant
// rollback-names-queried-participants).
func (s *nodes) checkBranchName(m *core.Message) {
	report := &s.in.Msg
	isReport := s.in.Type == core.InputMessage && report.From == m.To && report.Val == core.Prepared
	if isReport && report.Tx == m.Tx && report.Members != m.Members {
		s.monitor.Broken(checker.Contract, fmt.Sprintf("%v names the participants {%v}, but the "+
			"prepared branch has {%v}", m, m.Members, report.Members))
	}
}

// checkQueriesAnswered requires that a client which repeats one of Config.Queries gets an answer.
// With the right participants, that must be the outcome for as long as it is retained (mutant
// lookup-ignores-client).
func (p *livenessPhase) checkQueriesAnswered() {
	// A server answers by itself if its leader abstains, or still awaits a dead participant.
	if len(p.cfg.Queries) == 0 || len(p.abstentions) > 0 || !p.net.dead.Empty() {
		return
	}
	for i := range p.cfg.Txns {
		// The scheduler fires no timer of an unresolvable transaction.
		if p.monitor.Outcome(i) == core.NoValue || p.isUnresolvable(p.cfg.Txns[i].ID) {
			continue
		}
		for _, members := range p.cfg.Queries {
			if !p.isStopped() && p.copyToSpare() {
				p.repeatQuery(&p.cfg.Txns[i], members)
			}
		}
	}
}

// repeatQuery sends a query in each round of the spare World, until it is answered.
func (p *livenessPhase) repeatQuery(t *checker.Txn, members core.Set) {
	f := newRotation(p.spareWorld(), nil)
	f.query = pendingQuery{tx: t.ID}
	needsOutcome := members == t.Members && p.retains && !p.isEvicted(t.ID)
	isAnswered := f.extend(func(f *fairScheduler) bool {
		f.queryAll(t.ID, members)
		return f.query.hasOutcome || (f.query.isForgotten && !needsOutcome)
	})
	detail := fmt.Sprintf("a repeated query about %v with the participants {%v}", t.ID, members)
	if v := f.Violation(); v != nil {
		p.monitor.Broken(v.Property, detail+" causes this: "+v.Detail)
	} else if !isAnswered && !f.ballotsRanOut() {
		p.report(stall{finding.Finding{Tx: t.ID}, "liveness violation: " + detail + " gets no answer"})
	}
}
