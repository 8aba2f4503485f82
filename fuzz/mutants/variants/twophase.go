package variants

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// TwoPhase is a two-phase commit. The zero value is the ordinary one.
type TwoPhase struct {
	protocol.Defaults

	// Correct variants.
	Asks        int        // asks again this often before it aborts
	Pauses      int        // a participant repeats its vote only on every nth timeout
	Repeats     int        // repeats the outcome this often
	Echoes      uint32     // exchanges this many more messages after the decision
	Finishes    core.Value // finishes the transactions with this outcome, and keeps the others
	Withholds   core.Value // announces this outcome only on request
	GroupCommit bool       // a timer flushes the decision
	CountsVotes bool       // needs a network that neither loses nor duplicates
	Statistics  bool       // counts messages and retries without a bound
	Elects      bool       // see election

	// Bugs.
	RollsBackAfter int  // retries, although it is in doubt
	StopsAfter     int  // retries, and keeps its locks
	ForgetsToAskAt int  // asks one participant too few if there are this many
	CommitsOnce    bool // asks no one once it has another transaction
	NeedsDuplicate bool // commits only if a vote arrives twice
	LosesCommit    bool // a single participant rolls back after a restart
	Bounces        bool // answers the outcome with the outcome
	CommitsLate    bool // commits whatever has waited for a second election
}

// Name implements core.Protocol.
func (TwoPhase) Name() string { return "variant" }

// Limits implements core.Protocol.
func (p TwoPhase) Limits() (least, most core.Sizes) {
	if p.Elects {
		return core.Sizes{RMs: 1, Leaders: 1}, core.Sizes{RMs: 4, Leaders: 1}
	}
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 8, TMs: 1}
}

// New implements core.Protocol.
func (p TwoPhase) New() core.Machine {
	c := protocol.RoleConfig{Kind: core.TM, PerTx: &coordinator{TwoPhase: p}}
	rm := protocol.RoleConfig{Kind: core.RM, PerTx: &participant{TwoPhase: p}}
	if p.Elects {
		c.Kind, c.Shared, rm.Shared = core.Leader, &election{}, &election{}
	}
	return protocol.NewMachine(c, rm)
}

var (
	msgEcho    = core.Own[core.MsgType]("Echo")
	msgTooLate = core.Own[core.MsgType]("Too-late")
	timerBatch = core.Own[core.TimerKind]("Batch")
)

func arm(tx *protocol.Tx, kind core.TimerKind) {
	tx.Arm(kind, core.Await{Kind: core.RM, IDs: tx.Members()})
}

func client(tx *protocol.Tx) core.Role {
	return core.Role{Kind: core.Client, ID: uint8(tx.ID().Origin)}
}

func echo(tx *protocol.Tx, to core.Role, left uint32) {
	if left > 0 {
		tx.Send(to, core.Message{Type: msgEcho, Low: left - 1})
	}
}

type coordinator struct {
	TwoPhase
	count   int
	votes   core.Votes
	outcome core.Value
	done    core.Set
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	if c.Statistics || c.CountsVotes && m.Val == core.Prepared {
		c.count++
	}
	switch {
	case m.Type == msgEcho:
		echo(tx, m.From, m.Low)
	case tx.Finished() && m.Type == core.MsgVote:
		tx.Send(m.From, core.Message{Type: msgTooLate})
	case tx.Finished():
		tx.Send(client(tx), core.Message{Type: core.OutcomeMsg(c.Finishes)})
	case m.Type == core.MsgDone:
		c.done = c.done.With(m.From.ID)
		if c.done == tx.Members() && c.outcome == c.Finishes {
			tx.Finish()
		}
	case c.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	case m.Type == core.MsgVote && c.NeedsDuplicate && c.count == 0:
		c.count++
		tx.Send(tx.Self(), core.Message{Type: core.MsgAbort})
	case m.Type == core.MsgAbort:
		c.decide(tx, core.Aborted)
	case m.Type == core.MsgVote:
		c.votes = c.votes.Union(core.VoteOf(m.From.ID, m.Val))
		c.countVotes(tx)
	case c.Elects && !tx.Shared().State().(*election).isWon:
		tx.Shared().State().(*election).start(tx.Shared())
	case c.votes.Outcome(tx.Members()) == core.NoValue:
		c.ask(tx)
	}
}

func (c *coordinator) ask(tx *protocol.Tx) {
	asked := tx.Members()
	if asked.Len() == c.ForgetsToAskAt {
		asked = asked.Without(asked.First())
	}
	if c.CommitsOnce && len(slices.Collect(tx.Transactions())) > 1 {
		asked = 0
	}
	tx.Broadcast(core.RM, asked, core.Message{Type: core.MsgPrepare})
	arm(tx, core.TimerTakeOver)
}

func (c *coordinator) countVotes(tx *protocol.Tx) {
	switch outcome := c.votes.Outcome(tx.Members()); {
	case c.CountsVotes && c.count == tx.Members().Len():
		c.decide(tx, core.Committed)
	case outcome == core.NoValue:
		arm(tx, core.TimerTakeOver)
	case c.GroupCommit:
		tx.Disarm(core.TimerTakeOver)
		arm(tx, timerBatch)
	default:
		c.decide(tx, outcome)
	}
}

func (c *coordinator) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	switch {
	case c.outcome != core.NoValue:
		c.Repeats = max(c.Repeats-1, 0)
		c.OnRestart(tx)
	case kind == timerBatch:
		c.decide(tx, c.votes.Outcome(tx.Members()))
	case c.Asks > 0:
		c.Asks--
		c.ask(tx)
	default:
		c.decide(tx, core.Aborted)
	}
}

func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.outcome = r.Val }

// OnRestart announces the outcome.
func (c *coordinator) OnRestart(tx *protocol.Tx) {
	m := core.Message{Type: core.OutcomeMsg(c.outcome)}
	if c.outcome != c.Withholds {
		tx.Broadcast(core.RM, tx.Members(), m)
	}
	tx.Send(client(tx), m)
	if c.outcome == c.Finishes || c.Repeats > 0 {
		arm(tx, core.TimerRetry)
	}
}

func (c *coordinator) decide(tx *protocol.Tx, outcome core.Value) {
	c.outcome = outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Disarm(core.TimerTakeOver)
	c.OnRestart(tx)
	echo(tx, core.Role{Kind: core.RM, ID: 1}, c.Echoes)
}

// participant has a state only while it is in doubt.
type participant struct {
	TwoPhase
	retries int
	vote    core.Value
}

func (p *participant) OnMessage(tx *protocol.Tx, m core.Message) {
	p.handle(tx, m)
	if p.vote == core.NoValue {
		tx.Forget()
	}
}

func (p *participant) handle(tx *protocol.Tx, m core.Message) {
	coordinator := tx.Layout().Coordinator(0)
	switch t := m.Type; {
	case t == msgTooLate, t == core.MsgFound && p.LosesCommit && tx.Members().Len() == 1:
		p.resolve(tx, core.MsgAbort)
	case t == core.MsgVote, t == core.MsgFound:
		p.vote = m.Val
		p.sendVote(tx)
	case t == core.MsgRequest, t == core.MsgDone && p.Finishes != core.NoValue:
		tx.Send(coordinator, m)
	case t == core.MsgPrepare:
		tx.Send(tx.Database(), m)
	case t == core.MsgCommit, t == core.MsgAbort:
		p.resolve(tx, t)
		if p.Bounces {
			tx.Send(coordinator, m)
		}
	case t == msgEcho:
		echo(tx, m.From, m.Low)
	}
}

func (p *participant) resolve(tx *protocol.Tx, outcome core.MsgType) {
	p.vote = core.NoValue
	tx.Send(tx.Database(), core.Message{Type: outcome})
}

func (p *participant) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if p.Statistics || p.RollsBackAfter+p.StopsAfter+p.Pauses > 0 {
		p.retries++
	}
	switch {
	case p.Pauses > 0 && p.retries%p.Pauses != 0:
		arm(tx, core.TimerRetry)
	case p.RollsBackAfter > 0 && p.retries > p.RollsBackAfter:
		p.resolve(tx, core.MsgAbort)
	case p.StopsAfter == 0 || p.retries <= p.StopsAfter:
		p.sendVote(tx)
	}
}

func (p *participant) sendVote(tx *protocol.Tx) {
	to := tx.Layout().Coordinator(0)
	tx.Send(to, core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{Kind: to.Kind, IDs: core.SetOf(to.ID)})
}

func (p *participant) OnRecord(*protocol.Tx, core.Record) {}
