package variants

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// inDoubt is a two-phase commit whose participants log their votes. After a restart, one rolls back
// a prepared branch that has no vote, and asks the coordinator about the others when a timer fires.
// No bug can show unless a node crashes with, or recovers, more than one transaction.
type inDoubt struct {
	TwoPhase

	// Bugs.
	asksAboutLast bool // of the branches that recovery has found
	sharesOutcome bool // recovery applies its first answer to all those branches
	truncatesLog  bool // when a branch is resolved, although another is prepared
	omitsRestored bool // from a checkpoint of the coordinator's open transactions
}

func (p inDoubt) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &inDoubtTM{bugs: p}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &inDoubtRM{bugs: p}})
}

var (
	recordEnded = core.Own[core.RecordType]("Ended")
	recordLost  = core.Own[core.RecordType]("Lost") // stands for the loss of the earlier records
)

type inDoubtTM struct {
	coordinator
	bugs       inDoubt
	isRestored bool // and not yet acknowledged by all participants
}

func (c *inDoubtTM) OnMessage(tx *protocol.Tx, m core.Message) {
	if m.Type != core.MsgDone {
		c.coordinator.OnMessage(tx, m)
		return
	}
	c.done = c.done.With(m.From.ID)
	if c.done != tx.Members() {
		return
	}
	c.isRestored = false
	tx.Log(core.Record{Type: recordEnded})
	for t := range tx.Transactions() {
		if c.bugs.omitsRestored && t.State().(*inDoubtTM).isRestored {
			t.Log(core.Record{Type: recordLost})
		}
	}
}

func (c *inDoubtTM) OnRecord(tx *protocol.Tx, r core.Record) {
	c.isRestored = r.Type == core.RecordOutcome
	switch r.Type {
	case core.RecordOutcome:
		c.outcome = r.Val
	case recordLost:
		tx.Forget()
	default: // recordEnded keeps the outcome, for late messages
	}
}

func (c *inDoubtTM) OnRestart(tx *protocol.Tx) {
	if c.isRestored {
		c.coordinator.OnRestart(tx)
	}
}

type inDoubtRM struct {
	participant
	bugs    inDoubt
	logged  core.Value // the vote, which a repeated prepare does not change
	isFound bool
}

func (p *inDoubtRM) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgVote:
		p.logVote(tx, m.Val)
		p.vote = p.logged
		p.sendVote(tx)
	case core.MsgFound:
		p.recoverBranch(tx)
	case core.MsgDone:
		tx.Send(tx.Layout().Coordinator(0), core.Message{Type: core.MsgDone})
	default:
		p.handle(tx, m)
	}
	isOutcome := m.Type == core.MsgCommit || m.Type == core.MsgAbort
	for t := range tx.Transactions() {
		switch other := t.State().(*inDoubtRM); {
		case other == p, other.vote != core.Prepared: // the bugs hit other branches that are in doubt
		case p.bugs.asksAboutLast && m.Type == core.MsgFound && other.isFound:
			t.Disarm(core.TimerRetry)
		case p.bugs.sharesOutcome && isOutcome && p.isFound && other.isFound:
			other.resolve(t, m.Type)
		case p.bugs.truncatesLog && m.Type == core.MsgDone:
			t.Log(core.Record{Type: recordLost})
		}
	}
}

func (p *inDoubtRM) logVote(tx *protocol.Tx, vote core.Value) {
	if p.logged == core.NoValue {
		p.logged = vote
		tx.Log(core.Record{Type: core.RecordVote, Val: vote})
	}
}

func (p *inDoubtRM) recoverBranch(tx *protocol.Tx) {
	p.logVote(tx, core.Aborted)
	if p.logged == core.Aborted {
		p.resolve(tx, core.MsgAbort)
		return
	}
	p.vote = core.Prepared
	p.isFound = true
	tx.Arm(core.TimerRetry, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

func (p *inDoubtRM) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if p.vote != core.NoValue {
		p.sendVote(tx)
	}
}

// OnRecord restores the vote. A recordLost has none.
func (p *inDoubtRM) OnRecord(_ *protocol.Tx, r core.Record) { p.logged = r.Val }
