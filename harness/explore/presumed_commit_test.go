package explore_test

import (
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness/explore"
	"paxoscommit/protocol"

	"github.com/stretchr/testify/require"
)

// The deviations of presumed commit.
const (
	presumesEarly bug = "tm1 forgets an abort without waiting for the acknowledgments"
	learnsLate    bug = "tm1 learns the abort only after it has presumed the commit, which is correct"
)

var (
	recordCollecting = core.Own[core.RecordType]("Collecting")
	recordEnd        = core.Own[core.RecordType]("End")
)

// presumingCoordinator is the coordinator of presumed commit. It logs no abort. Once all
// participants have acknowledged one, it forgets it, and answers stale messages with commit.
type presumingCoordinator struct {
	deviation
	phase     presumingPhase
	yes, acks core.Set
}

type presumingPhase uint8

const (
	unbegun presumingPhase = iota
	collecting
	aborting
	presuming   // it has committed, or has forgotten an abort
	hasPresumed // only with learnsLate
)

func (c *presumingCoordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case c.phase == unbegun:
		c.phase = collecting
		tx.Log(core.Record{Type: recordCollecting})
		tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgPrepare})
		tx.Arm(core.TimerTakeOver, core.Await{Kind: core.RM, IDs: tx.Members()})
	case c.phase == hasPresumed && m.Type == core.MsgDone:
		tx.Learn(core.Aborted)
	case c.phase >= presuming:
		tx.Send(m.From, core.Message{Type: core.MsgCommit})
		if c.Bug == learnsLate && m.Type == core.MsgDone {
			c.phase = hasPresumed
		}
	case m.Type == core.MsgDone:
		c.acks = c.acks.With(m.From.ID)
		if c.acks == tx.Members() {
			c.phase = presuming
			tx.Log(core.Record{Type: recordEnd})
		}
	case c.phase == aborting, m.Val == core.Aborted:
		c.OnTimer(tx, core.TimerTakeOver)
	case m.Type == core.MsgVote:
		c.yes = c.yes.With(m.From.ID)
		if c.yes == tx.Members() {
			c.phase = presuming
			tx.Disarm(core.TimerTakeOver)
			tx.Log(core.Record{Type: core.RecordOutcome, Val: core.Committed})
			tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgCommit})
		}
	}
}

func (c *presumingCoordinator) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	c.phase, c.yes = aborting, 0
	if c.Bug == presumesEarly {
		c.phase = presuming
	}
	tx.Disarm(core.TimerTakeOver)
	tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgAbort})
}

func (c *presumingCoordinator) OnRecord(_ *protocol.Tx, r core.Record) {
	c.phase = presuming
	if r.Type == recordCollecting {
		c.phase = aborting
	}
}

// acknowledgingParticipant logs its outcome, and acknowledges an abort.
type acknowledgingParticipant struct {
	deviation
	client        core.Role
	asked         bool
	vote, outcome core.Value
}

func (p *acknowledgingParticipant) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case p.outcome != core.NoValue: // a stale answer
	case m.From.Kind == core.Client:
		p.client = m.From
		tx.Send(tm1, core.Message{Type: core.MsgRequest})
	case m.Type == core.MsgPrepare && !p.asked:
		p.asked = true
		tx.Send(tx.Database(), m)
	case m.Type == core.MsgVote, m.Type == core.MsgFound:
		p.vote = m.Val
		tx.Send(tm1, core.Message{Type: core.MsgVote, Val: p.vote})
		if p.A == tx.Self().ID && p.vote == core.Aborted { // so it learns in an independent action
			tx.Send(tx.Self(), core.Message{Type: core.MsgAbort})
		}
	case m.Type == core.MsgCommit && p.vote == core.Prepared:
		p.apply(tx, core.Committed)
	case m.Type == core.MsgAbort:
		p.apply(tx, core.Aborted)
		tx.Send(tm1, core.Message{Type: core.MsgDone})
	}
}

func (p *acknowledgingParticipant) apply(tx *protocol.Tx, v core.Value) {
	p.outcome = v
	tx.Log(core.Record{Type: core.RecordOutcome, Val: v})
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(v)})
	tx.Send(p.client, core.Message{Type: core.OutcomeMsg(v)})
}

func (*acknowledgingParticipant) OnTimer(*protocol.Tx, core.TimerKind) {}

func (p *acknowledgingParticipant) OnRecord(_ *protocol.Tx, r core.Record) { p.outcome = r.Val }

// Only a refusal aborts, so the early presumption harms no participant, and only Durability can
// reject it. If A is 1, partial-order reduction could let rm1 learn the abort first, and hide that.
func TestCommitMayBePresumedOnlyAfterSomeNodeHasLearnedTheAbort(t *testing.T) {
	size := explore.Size{RMs: 1, Refusals: 1, Deaths: 1, MayDie: core.KindsOf(core.TM)}
	for _, d := range []deviation{
		{}, {A: 1}, {Bug: learnsLate}, {Bug: presumesEarly}, {Bug: presumesEarly, A: 1},
	} {
		for _, unreduced := range []bool{false, true} {
			s := sample{protocol: handlers{deviation: d, presumesCommit: true}, size: size}
			s.isCorrect = true // so that ErrDisagree fails the test
			r := s.search(t, explore.Variant{}, unreduced)
			if d.Bug == presumesEarly {
				require.Equal(t, mc.Violated, r.Verdict, d)
				require.Equal(t, checker.Durability, r.Violation.Property, d)
			} else {
				require.Equal(t, mc.Holds, r.Verdict, d)
			}
		}
	}
}
