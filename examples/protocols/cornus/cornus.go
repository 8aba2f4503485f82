// Package cornus is an example of a protocol with custom message types. It implements Cornus (Guo
// et al., "Cornus: Atomic Commit for a Cloud DBMS with Storage Disaggregation", VLDB 2022).
//
// Every participant has a log in shared storage, and votes with compare-and-swap: the storage
// writes the vote only if the log is empty, and returns the log's content. A process that times out
// writes an abort into every empty log, and so learns all the votes. A coordinator failure
// therefore blocks no participant.
//
// Participants are resource managers (rm1, rm2), coordinators are leaders (ldr1), and the storage
// is the acceptor acc1. The storage may crash and restart with its logs. It never crashes
// permanently, because the simulator keeps a majority of the acceptors alive and there is only one.
package cornus

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

var (
	msgLogOnce = core.Own[core.MsgType]("Log-once") // to acc1: write this vote if the log is empty
	msgLogged  = core.Own[core.MsgType]("Logged")   // from acc1: this vote is in the log
	recordLogs = core.Own[core.RecordType]("Logs")  // acc1: the votes in all logs
	timerDoubt = core.Own[core.TimerKind]("Doubt")  // a participant's timeout for the outcome
	storage    = core.Role{Kind: core.Acceptor, ID: 1}
	first      = core.Role{Kind: core.Leader, ID: 1} // the coordinator that participants contact
)

// Protocol implements core.Protocol.
type Protocol struct{ protocol.Defaults }

// Name returns the name of the protocol in schedules.
func (Protocol) Name() string { return "cornus" }

// Limits returns the minimum and maximum number of each role.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Acceptors: 1, Leaders: 1}, core.Sizes{RMs: 8, Acceptors: 1, Leaders: 2}
}

// New returns the state machine of a node.
func (Protocol) New() core.Machine {
	return protocol.NewMachine(
		protocol.Role{Kind: core.Acceptor, PerTx: &store{}},
		protocol.Role{Kind: core.Leader, PerTx: &coordinator{}},
		protocol.Role{Kind: core.RM, PerTx: &participant{}})
}

// store holds the logs of one transaction in the shared storage.
type store struct{ votes core.Votes }

// OnMessage implements compare-and-swap: it writes a vote into an empty log, and returns the log's
// content.
func (s *store) OnMessage(tx *protocol.Tx, m core.Message) {
	rm := m.Votes.Instances().First()
	if s.votes.Of(rm) == core.NoValue {
		s.votes = s.votes.Union(m.Votes)
		tx.Log(core.Record{Type: recordLogs, Votes: s.votes})
	}
	tx.Send(m.From, core.Message{Type: msgLogged, Votes: core.VoteOf(rm, s.votes.Of(rm))})
}

func (s *store) OnTimer(*protocol.Tx, core.TimerKind) {}

func (s *store) OnRecord(_ *protocol.Tx, r core.Record) { s.votes = r.Votes }

// terminate runs the termination protocol: it writes an abort into every empty log, which also
// reads all the votes.
func terminate(tx *protocol.Tx) {
	for s := tx.Members(); s != 0; s = s.Without(s.First()) {
		tx.SendNow(storage, core.Message{Type: msgLogOnce, Votes: core.VoteOf(s.First(), core.Aborted)})
	}
}

// coordinator is what a coordinator knows about one transaction. It has no log and no timer.
type coordinator struct {
	client  core.Role  // set if the client sent a query here
	votes   core.Votes // known to be in the logs
	outcome core.Value
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case c.outcome != core.NoValue:
		if m.Type != msgLogged {
			tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
		}
	case m.Type == core.MsgRequest:
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
	case m.Type == core.MsgQuery: // the client has timed out
		c.client = m.From
		terminate(tx)
	case m.Type == msgLogged:
		c.votes = c.votes.Union(m.Votes)
		if c.outcome = c.votes.Outcome(tx.Members()); c.outcome != core.NoValue {
			tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.OutcomeMsg(c.outcome)})
			tx.Send(c.client, core.Message{Type: core.OutcomeMsg(c.outcome)})
		}
	}
}

func (c *coordinator) OnTimer(*protocol.Tx, core.TimerKind) {}

func (c *coordinator) OnRecord(*protocol.Tx, core.Record) {}

// participant is what a resource manager knows about one transaction.
type participant struct {
	client  core.Role  // set if the client sent its request here
	asked   bool       // the database was asked to prepare
	votes   core.Votes // known to be in the logs
	outcome core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	isVote := m.Type == core.MsgVote || m.Type == core.MsgFound // from the database
	switch {
	case p.outcome != core.NoValue:
		if isVote || m.Type == core.MsgRequest {
			tx.Send(m.From, core.Message{Type: core.OutcomeMsg(p.outcome)})
		}
	case m.Type == core.MsgRequest:
		p.client = m.From
		tx.SendNow(first, core.Message{Type: core.MsgRequest})
	case m.Type == core.MsgPrepare && !p.asked:
		p.asked = true
		tx.SendNow(tx.Database(), m)
	case isVote:
		if m.Val == core.Prepared { // only the checkers need this record
			tx.Log(core.Record{Type: core.RecordVote, Val: core.Prepared})
		}
		tx.Send(storage, core.Message{Type: msgLogOnce, Votes: core.VoteOf(tx.Self().ID, m.Val)})
		awaitOutcome(tx)
	case m.Type == msgLogged:
		p.votes = p.votes.Union(m.Votes)
		if m.Votes.Instances().Has(tx.Self().ID) {
			tx.SendNow(first, m)
		}
		if outcome := p.votes.Outcome(tx.Members()); outcome != core.NoValue {
			p.learn(tx, outcome)
		}
	case m.Type == core.MsgCommit:
		p.learn(tx, core.Committed)
	case m.Type == core.MsgAbort:
		p.learn(tx, core.Aborted)
	}
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	terminate(tx)
	awaitOutcome(tx)
}

// OnRecord restores only the outcome. The database reports a transaction that is in doubt.
func (p *participant) OnRecord(_ *protocol.Tx, r core.Record) {
	if r.Type == core.RecordOutcome {
		p.outcome = r.Val
	}
}

func awaitOutcome(tx *protocol.Tx) {
	tx.Arm(timerDoubt, core.Await{Kind: core.Leader, IDs: core.SetOf(first.ID)})
}

// learn logs the outcome, and forwards it to the database and the client.
func (p *participant) learn(tx *protocol.Tx, outcome core.Value) {
	p.outcome = outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Learn(outcome)
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(outcome)})
	tx.Send(p.client, core.Message{Type: core.OutcomeMsg(outcome)})
	tx.Disarm(timerDoubt)
}
