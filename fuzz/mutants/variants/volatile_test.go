package variants

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// volatile is a simplified model of YDB's volatile transactions. A shard keeps a proposal in
// memory, and executes it when it is planned. The shards then exchange their votes as readsets,
// which the sender repeats until they are acknowledged. A shard that lacks a readset sends an
// expectation, and one that has lost the proposal answers that it has no data.
//
// Unlike YDB's, the proposer also receives readsets and logs the outcome, because a client must get
// an answer.
type volatile struct {
	protocol.Defaults

	// Bugs. A number is that of an issue or pull request of github.com/ydb-platform/ydb.
	skipsExpectations bool       // 10674: of a restored transaction that waits behind another
	acksOthersEarly   bool       // 20020: when one transaction completes
	acksEarly         core.Value // 1945, 14474: before this outcome is durable
	answersEarly      bool       // 2598: the completion of the proposal sends the optimistic result
	acksRepeatEarly   bool       // a repeated readset, before the outcome is durable
	assertsNoRepeat   bool       // of a readset
	executesAgain     bool       // after a restart
}

func (volatile) Name() string { return "volatile" }

func (volatile) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 5, TMs: 1}
}

func (volatile) Assumptions() core.Assumptions {
	return core.Assumptions{StatelessCoordinator: true, Forbids: core.EndlessTimers}
}

func (p volatile) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, Name: "proposer", PerTx: &proposer{}, Shared: &planClock{}},
		protocol.RoleConfig{
			Kind: core.RM, Name: "shard", PerTx: &shard{volatile: p}, Shared: &planClock{},
		})
}

// A readset is a core.MsgVote. Its Low is the plan step, as in a plan and an expectation.
var (
	theProposer   = core.Role{Kind: core.TM, ID: 1}
	msgPropose    = core.Own[core.MsgType]("Propose")
	msgProposed   = core.Own[core.MsgType]("Proposed")
	msgComplete   = core.Own[core.MsgType]("Complete")
	msgPlan       = core.Own[core.MsgType]("Plan")
	msgExpect     = core.Own[core.MsgType]("Expect")
	msgComing     = core.Own[core.MsgType]("Coming") // the expected readset will be sent
	msgNoData     = core.Own[core.MsgType]("No-data")
	msgReadsetAck = core.Own[core.MsgType]("Readset-ack")
	recordStep    = core.Own[core.RecordType]("Step")
	recordErase   = core.Own[core.RecordType]("Erase")
)

// planClock is the last plan step. A shard executes no plan at or below it.
type planClock struct {
	isBooted bool
	step     uint32
}

func (*planClock) OnMessage(*protocol.Tx, core.Message) {}
func (*planClock) OnTimer(*protocol.Tx, core.TimerKind) {}

func (c *planClock) OnRecord(_ *protocol.Tx, r core.Record) { *c = planClock{true, r.Low} }

func lastStep(tx *protocol.Tx) uint32 { return tx.Shared().State().(*planClock).step }

// reachStep advances the clock. A node's first call always writes, as a tablet does when it boots.
func reachStep(tx *protocol.Tx, step uint32) {
	if c := tx.Shared().State().(*planClock); !c.isBooted || step > c.step {
		*c = planClock{true, max(c.step, step)}
		tx.Shared().Log(core.Record{Type: recordStep, Low: c.step})
	}
}

type proposer struct {
	hasBegun bool
	step     uint32 // 0 until the transaction is planned
	proposed core.Set
	votes    core.Votes
	outcome  core.Value
}

func (p *proposer) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest, core.MsgQuery:
		if p.outcome != core.NoValue {
			tx.Send(m.From, core.Message{Type: core.OutcomeMsg(p.outcome)})
		} else if !p.hasBegun {
			p.hasBegun = true
			tx.Log(core.Record{Type: recordStep})
			tx.Broadcast(core.RM, tx.Members(), core.Message{Type: msgPropose})
			arm(tx, core.TimerTakeOver)
		}
	case msgProposed:
		p.proposed = p.proposed.With(m.From.ID)
		if p.proposed == tx.Members() && p.step == 0 && p.outcome == core.NoValue {
			p.step = lastStep(tx) + 1
			reachStep(tx, p.step)
			tx.Log(core.Record{Type: recordStep, Low: p.step})
			tx.Broadcast(core.RM, tx.Members(), core.Message{Type: msgPlan, Low: p.step})
		}
	case core.MsgVote:
		if p.outcome != core.NoValue {
			tx.Send(m.From, core.Message{Type: msgReadsetAck})
			return
		}
		p.votes = p.votes.Union(core.VoteOf(m.From.ID, m.Val))
		p.decide(tx, p.votes.Outcome(tx.Members()))
	case msgNoData:
		p.decide(tx, core.Aborted)
	default:
	}
}

func (p *proposer) decide(tx *protocol.Tx, outcome core.Value) {
	if p.outcome != core.NoValue || outcome == core.NoValue {
		return
	}
	p.outcome = outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Broadcast(core.RM, p.votes.Instances(), core.Message{Type: msgReadsetAck})
	tx.Disarm(core.TimerTakeOver)
}

func (p *proposer) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if p.step == 0 {
		p.decide(tx, core.Aborted)
		return
	}
	missing := tx.Members() &^ p.votes.Instances()
	tx.Broadcast(core.RM, missing, core.Message{Type: msgExpect, Low: p.step})
	arm(tx, core.TimerTakeOver)
}

func (p *proposer) OnRecord(_ *protocol.Tx, r core.Record) {
	p.hasBegun = true
	if r.Type == recordStep {
		p.step = r.Low
	} else {
		p.outcome = r.Val
	}
}

func (p *proposer) OnRestart(tx *protocol.Tx) {
	if p.outcome == core.NoValue {
		arm(tx, core.TimerTakeOver)
	}
}

type shardPhase uint8

const (
	shardProposed shardPhase = iota + 1
	shardExecuting
	shardExecuted
	shardCleaning // rolls back effects that have no transaction record
)

// shard is a shard's state of one transaction.
type shard struct {
	volatile
	phase         shardPhase // 0 if it does not know the transaction
	client        core.Role
	step          uint32
	vote, outcome core.Value
	readsets      core.Votes // not logged
	received      int        // for assertsNoRepeat
	coming, acked core.Set
	proposerAcked bool
	isApplied     bool
}

func otherShards(tx *protocol.Tx) core.Set { return tx.Members().Without(tx.Self().ID) }

func (s *shard) OnMessage(tx *protocol.Tx, m core.Message) {
	reachStep(tx, 0)
	switch {
	case m.Type == core.MsgRequest:
		s.client = m.From
		tx.Send(theProposer, m)
	case m.Type == core.MsgCommit, m.Type == core.MsgAbort:
		tx.Send(s.client, m)
		s.client = core.Role{}
	case m.Type == msgPropose && s.phase == 0:
		s.phase = shardProposed
		tx.SendNow(theProposer, core.Message{Type: msgProposed})
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
		if s.answersEarly {
			tx.Send(tx.Self(), core.Message{Type: msgComplete})
		}
	case m.Type == msgComplete && s.vote == core.Prepared && s.outcome == core.NoValue:
		tx.SendNow(s.client, core.Message{Type: core.MsgCommit})
	case m.Type == msgPlan && s.phase == shardProposed && m.Low > lastStep(tx):
		s.phase = shardExecuting
		s.step = m.Low
		reachStep(tx, m.Low)
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	case m.Type == core.MsgDone:
		s.onDone(tx)
	case m.From.Kind == tx.Database().Kind:
		s.onDatabaseVote(tx, m.Val)
	case m.Type == core.MsgVote:
		s.onReadset(tx, m)
	case m.Type == msgExpect:
		s.onExpectation(tx, m)
	case s.phase != shardExecuted: // the other messages answer a readset or an expectation
	case m.Type == msgComing:
		s.coming = s.coming.With(m.From.ID)
	case m.Type == msgNoData:
		s.decide(tx, core.Aborted)
	case m.Type == msgReadsetAck && m.From == theProposer:
		s.proposerAcked = true
	case m.Type == msgReadsetAck:
		s.acked = s.acked.With(m.From.ID)
	}
	s.forgetIfComplete(tx)
}

func (s *shard) onDone(tx *protocol.Tx) {
	s.isApplied = s.outcome != core.NoValue
	if s.phase == shardCleaning {
		s.phase = 0
	}
	for t := range tx.Transactions() {
		other := t.State().(*shard)
		if s.acksOthersEarly && other != s && other.outcome != core.NoValue {
			other.acknowledge(t, t.SendNow)
		}
	}
}

// onDatabaseVote handles the result of an execution, or a prepared transaction that recovery found.
func (s *shard) onDatabaseVote(tx *protocol.Tx, vote core.Value) {
	switch {
	case s.phase == shardExecuting:
		s.phase = shardExecuted
		s.vote = vote
		s.readsets = s.readsets.Union(core.VoteOf(tx.Self().ID, vote))
		tx.Disarm(core.TimerTakeOver)
		tx.Log(core.Record{Type: core.RecordVote, Val: vote, Low: s.step})
		s.decide(tx, s.readsets.Outcome(tx.Members()))
		s.transmit(tx)
	case vote != core.Prepared: // it holds no locks
	case s.phase != shardExecuted:
		s.phase = shardCleaning
		tx.Disarm(core.TimerTakeOver)
		s.transmit(tx)
	case s.outcome == core.Aborted: // a late prepare has taken the locks again
		s.isApplied = false
	}
}

func (s *shard) onReadset(tx *protocol.Tx, m core.Message) {
	if s.assertsNoRepeat && s.phase != 0 {
		s.received++
		if s.received > otherShards(tx).Len() {
			panic("more readsets than senders")
		}
	}
	switch ack := (core.Message{Type: msgReadsetAck}); {
	case s.phase == 0, s.phase == shardCleaning:
		reachStep(tx, m.Low)
		tx.Send(m.From, ack)
	case s.outcome != core.NoValue && s.acksRepeatEarly:
		tx.SendNow(m.From, ack)
	case s.outcome != core.NoValue:
		tx.Send(m.From, ack)
	default:
		s.readsets = s.readsets.Union(core.VoteOf(m.From.ID, m.Val))
		if s.phase == shardExecuted {
			s.decide(tx, s.readsets.Outcome(tx.Members()))
		}
	}
}

func (s *shard) onExpectation(tx *protocol.Tx, m core.Message) {
	isAcked := s.acked.Has(m.From.ID)
	if m.From == theProposer {
		isAcked = s.proposerAcked
	}
	switch {
	case s.phase == shardProposed, s.phase == shardExecuting: // the sender will ask again
	case s.phase == shardExecuted && !isAcked:
		tx.Send(m.From, core.Message{Type: msgComing})
	default:
		reachStep(tx, m.Low)
		tx.Send(m.From, core.Message{Type: msgNoData})
	}
}

func (s *shard) decide(tx *protocol.Tx, outcome core.Value) {
	if s.outcome != core.NoValue || outcome == core.NoValue {
		return
	}
	s.outcome = outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(outcome)})
	tx.Send(s.client, core.Message{Type: core.OutcomeMsg(outcome)})
	if outcome == s.acksEarly {
		s.acknowledge(tx, tx.SendNow)
	} else {
		s.acknowledge(tx, tx.Send)
	}
}

func (s *shard) acknowledge(tx *protocol.Tx, send func(core.Role, core.Message)) {
	for id := range (s.readsets.Instances() & otherShards(tx)).All() {
		send(core.Role{Kind: core.RM, ID: id}, core.Message{Type: msgReadsetAck})
	}
}

// transmit sends each message that has not been answered yet.
func (s *shard) transmit(tx *protocol.Tx) {
	tx.Arm(core.TimerRetry, core.Await{Kind: core.RM, IDs: otherShards(tx)})
	if s.phase == shardCleaning {
		tx.Send(tx.Database(), core.Message{Type: core.MsgAbort})
		return
	}
	readset := core.Message{Type: core.MsgVote, Val: s.vote, Low: s.step}
	tx.Broadcast(core.RM, otherShards(tx)&^s.acked, readset)
	if !s.proposerAcked {
		tx.Send(theProposer, readset)
	}
	if s.outcome == core.NoValue {
		missing := otherShards(tx) &^ s.readsets.Instances() &^ s.coming
		tx.Broadcast(core.RM, missing, core.Message{Type: msgExpect, Low: s.step})
	} else if !s.isApplied {
		tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(s.outcome)})
	}
}

func (s *shard) forgetIfComplete(tx *protocol.Tx) {
	if s.phase == shardExecuted && s.isApplied && s.proposerAcked && s.acked == otherShards(tx) {
		tx.Log(core.Record{Type: recordErase})
		tx.Forget()
	} else if s.phase == 0 && s.client == (core.Role{}) {
		tx.Forget()
	}
}

func (s *shard) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	switch {
	case kind == core.TimerRetry:
		if s.phase == shardExecuted || s.phase == shardCleaning {
			s.transmit(tx)
		}
	case s.phase == shardProposed: // the planning deadline
		*s = shard{volatile: s.volatile, client: s.client}
		s.forgetIfComplete(tx)
	case s.phase == shardExecuting:
		s.phase = shardCleaning
		s.transmit(tx)
	}
}

func (s *shard) OnRecord(tx *protocol.Tx, r core.Record) {
	switch r.Type {
	case core.RecordVote:
		s.phase = shardExecuted
		s.vote, s.step = r.Val, r.Low
		s.readsets = core.VoteOf(tx.Self().ID, r.Val)
	case core.RecordOutcome:
		s.outcome = r.Val
	default:
		tx.Forget()
	}
}

func (s *shard) OnRestart(tx *protocol.Tx) {
	if s.executesAgain && s.outcome == core.NoValue {
		s.phase = shardExecuting
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
		tx.Arm(core.TimerTakeOver, core.Await{})
		return
	}
	for t := range tx.Transactions() {
		other := t.State().(*shard)
		if s.skipsExpectations && other.step < s.step && other.outcome == core.NoValue {
			s.coming = otherShards(tx)
		}
	}
	s.decide(tx, s.readsets.Outcome(tx.Members()))
	s.transmit(tx)
}
