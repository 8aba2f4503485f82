//go:build !js

package page

import (
	"fmt"
	"slices"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/cmd/internal/show"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// thing is the item that a database hands over in the lesson's transaction.
type thing struct{ name, gone string }

func goods(rm uint8) thing { return []thing{{"book", "sold"}, {"money", "paid"}}[rm-1] }

// action returns the sentence for the current row, and the label of its message. Either may be
// empty.
func (t *narrator) action() (says, word string) {
	a := &t.run.Rows[t.row].Action
	switch a.Type {
	case harness.Begin:
		return "You buy the last copy of a book.", ""
	case harness.Die, harness.Cut:
		return t.scene.Fails, ""
	case harness.Heal:
		return "The partition heals.", ""
	case harness.Drop:
		_, word := t.message(&a.Msg)
		return "", word
	case harness.Deliver:
		if a.Msg.Type == core.MsgCommit || a.Msg.Type == core.MsgAbort {
			t.heard[a.Msg.To] = true
		}
		return t.message(&a.Msg)
	case harness.Fire:
		return t.timer(a.Timer.Role, a.Timer.Kind), ""
	default:
		return "", ""
	}
}

// message returns the sentence for a message, and its label.
func (t *narrator) message(m *core.Message) (says, word string) {
	from, to := name(m.From), name(m.To)
	if m.From.Kind == core.Resource || m.To.Kind == core.Resource || m.Type == core.MsgVote {
		return t.database(m)
	}
	switch m.Type {
	case core.MsgRequest:
		if t.stateOf(m.To) == show.Prepared {
			return "You ask whether the book is yours. The shop does not know.", ""
		}
	case core.MsgQuery:
		if m.From.Kind == core.RM && t.stateOf(core.Role{Kind: core.Leader, ID: 1}) == show.Dead {
			return from + " asks " + to + ".", "outcome?"
		}
	case core.MsgPrepare:
		if m.From.ID == 1 {
			return from + " asks " + to + ".", "yes or no?"
		}
	case core.MsgPhase1a:
		return from + " asks the acceptors for the votes.", "votes?"
	case core.MsgPhase1b:
		return "A majority of the acceptors answers: " + votes(m) + ".", "votes"
	case core.MsgPhase2a:
		if m.From.Kind == core.RM && m.Votes.Prepared != 0 {
			return "The acceptors store the vote of " + from + ".", "yes"
		}
	case core.MsgPhase2b:
		if m.Bal == 0 {
			return "The acceptors tell " + to + ": " + votes(m) + ".", "votes"
		}
	case core.MsgPreCommit:
		return from + " tells " + to + ": both voted yes.", "both yes"
	case core.MsgAskState:
		return from + " asks " + to + " what it has heard.", "heard?"
	case core.MsgState:
		if m.Val == core.Precommitted {
			return from + " has heard it too: both voted yes.", "both yes"
		}
		return from + " has heard nothing.", "nothing"
	case core.MsgCommit, core.MsgAbort:
		switch {
		case m.To.Kind == core.RM && (m.From.Kind == core.RM || t.isPartitioned()):
			return fmt.Sprintf("%s tells %s: %v.", from, to, m.Type), m.Type.String()
		case m.To.Kind == core.RM:
			return fmt.Sprintf("%s says: %v.", from, m.Type), m.Type.String()
		}
	default:
	}
	return "", ""
}

// votes describes the votes in an acceptor's message.
func votes(m *core.Message) string {
	if m.Votes.Prepared.Len() == 2 {
		return "both voted yes"
	}
	return "not both voted yes"
}

// database returns the sentence and the label for a message to or from a database, or for its vote.
func (t *narrator) database(m *core.Message) (says, word string) {
	rm := m.From
	if m.To.Kind == core.Resource {
		rm = m.To
	}
	g, owner := goods(rm.ID), name(rm)
	switch m.Type {
	case core.MsgPrepare, core.MsgVote:
		if m.Val == core.Aborted {
			return owner + " votes no.", "no"
		}
		return fmt.Sprintf("%s locks the %s and votes yes.", owner, g.name), "yes"
	case core.MsgCommit:
		return fmt.Sprintf("%s commits: the %s is %s.", owner, g.name, g.gone), ""
	case core.MsgAbort:
		return fmt.Sprintf("%s aborts: it keeps the %s.", owner, g.name), ""
	default:
		return "", ""
	}
}

// timer returns the sentence for a timeout.
func (t *narrator) timer(r core.Role, k core.TimerKind) string {
	switch {
	case k == core.TimerTakeOver && r.Kind == core.TM:
		return name(r) + " stops waiting for the bank."
	case k == core.TimerTakeOver:
		return name(r) + " stops waiting, and takes over."
	case r.Kind == core.RM && t.stateOf(r) == show.Prepared && t.isUnanswered():
		return name(r) + " asks again. No answer comes."
	default:
		return ""
	}
}

// isUnanswered reports whether no message sent in this row arrives before the partition heals.
func (t *narrator) isUnanswered() bool {
	back := len(t.run.Rows)
	for _, r := range t.run.CutOff {
		back = r.To
	}
	return !slices.ContainsFunc(t.run.Arrows, func(a show.Arrow) bool {
		return a.Sent == t.row && a.Fate != show.Lost && a.End < back
	})
}

// decision returns the sentence for a process that reaches the outcome independently: it has not
// received the outcome, and no coordinator has sent it to another process. In three-phase commit
// the coordinator knows the votes before it decides.
func (t *narrator) decision() string {
	for _, s := range t.run.Spans {
		if r := t.run.Lanes[s.Lane].Role; r.Kind == core.TM && s.State == show.Precommitted &&
			s.From == t.row {
			return name(r) + " knows that both voted yes."
		}
	}
	for i := range t.run.Marks {
		m := &t.run.Marks[i]
		r := t.run.Lanes[m.Lane].Role
		if m.Kind == show.Decided && m.Row == t.row && t.actor(r) >= 0 && !t.heard[r] &&
			(r.Kind == core.RM || len(t.heard) == 0) {
			if r.Kind == core.Leader { // the outcome follows from the votes, and no process decides
				return fmt.Sprintf("%s learns the outcome: %s.", name(r), verb(m.State))
			}
			return fmt.Sprintf("%s decides: %s.", name(r), verb(m.State))
		}
	}
	return ""
}

func verb(s show.State) string {
	if s == show.Committed {
		return "commit"
	}
	return "abort"
}

// ending returns the result of a scene, as a keyword and as text. A database that still waits after
// the partition has healed waits forever.
func ending(r *drill.Result, healed bool) (end, says string) {
	shop, bank := r.RMs[0], r.RMs[1]
	until := "forever"
	if r.Far != 0 && !healed {
		until = "until the partition heals"
	}
	switch {
	case r.Splits():
		return "split", "The shop commits. The bank aborts."
	case shop == drill.Committed && bank == drill.Committed:
		return "commit", "Both commit. The book is yours."
	case shop == drill.Aborted && bank == drill.Aborted:
		return "abort", "Both abort. You can try again."
	case shop == drill.Blocked && bank == drill.Blocked:
		return "wait", "Both wait " + until + "."
	default:
		return "wait", fmt.Sprintf("The shop %v. The bank waits %s.", shop, until)
	}
}
