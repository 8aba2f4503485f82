package explore

import (
	"bytes"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/protocol"

	"github.com/stretchr/testify/require"
)

// acksEarly is 2PC for one participant, which acknowledges a commit as soon as it has sent it to
// its database. That is harmless unless a crash loses the request.
type acksEarly struct{ protocol.Defaults }

func (acksEarly) Name() string { return "acks-early" }

func (acksEarly) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, TMs: 1}, core.Sizes{RMs: 1, TMs: 1}
}

func (acksEarly) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &acksEarlyTM{}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &acksEarlyRM{}})
}

type acksEarlyTM struct {
	outcome core.Value
	isAcked bool
}

func (c *acksEarlyTM) OnMessage(tx *protocol.Tx, m core.Message) {
	if c.outcome == core.NoValue {
		c.outcome = core.Aborted
		if m.Type == core.MsgVote && m.Val == core.Prepared {
			c.outcome = core.Committed
		}
		tx.Log(core.Record{Type: core.RecordOutcome, Val: c.outcome})
	}
	c.isAcked = c.isAcked || m.Type == core.MsgDone
	if !c.isAcked || m.From.Kind == core.Client {
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(c.outcome)})
	} else {
		tx.Send(m.From, core.Message{Type: msgStop})
	}
}

func (*acksEarlyTM) OnTimer(*protocol.Tx, core.TimerKind) {}

func (c *acksEarlyTM) OnRecord(_ *protocol.Tx, r core.Record) { c.outcome = r.Val }

var (
	msgStop = core.Own[core.MsgType]("Stop")
	theTM   = core.Role{Kind: core.TM, ID: 1}
)

type acksEarlyRM struct {
	client core.Role
	vote   core.Value
}

func (p *acksEarlyRM) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case core.MsgRequest:
		p.client = m.From
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	case core.MsgVote, core.MsgFound:
		p.vote = m.Val
		p.OnTimer(tx, core.TimerRetry)
	case core.MsgCommit, core.MsgAbort:
		tx.Send(tx.Database(), m)
		tx.Send(p.client, m)
		tx.Disarm(core.TimerRetry)
		if m.Type == core.MsgCommit {
			tx.Send(theTM, core.Message{Type: core.MsgDone})
		}
	case msgStop:
		tx.Disarm(core.TimerRetry)
	default:
	}
}

func (p *acksEarlyRM) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	tx.Send(theTM, core.Message{Type: core.MsgVote, Val: p.vote})
	tx.Arm(core.TimerRetry, core.Await{Kind: core.TM, IDs: core.SetOf(1)})
}

func (*acksEarlyRM) OnRecord(*protocol.Tx, core.Record) {}

func TestCrashCanLoseRequestToDatabase(t *testing.T) {
	c := newConfig(t, acksEarly{}, Size{RMs: 1, Crashes: 1})
	c.NonBlocking = true
	r := visit(t, c)
	require.Equal(t, mc.Violated, r.Verdict)
	require.Contains(t, r.Schedule.String(), "drop rm1->res1 commit", r.Violation)
}

var oneCrash = Size{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 1}

func TestOnlyNewSpacesFollowTheLossOfAStrandedRequest(t *testing.T) {
	written := newSpace(t, oneCrash)
	for _, isOld := range []bool{false, true} {
		var file bytes.Buffer
		written.keepsStranded = isOld
		require.NoError(t, written.Write(&file))
		s, err := ReadSpace("f", &file, []core.Protocol{correct})
		require.NoError(t, err)
		c, err := NewCoverage(s)
		require.NoError(t, err)
		cfg, f := c.Config(), c.Follow()
		cfg.Budget[harness.Drop] = 1
		w := harness.NewWorld(&cfg)
		for _, next := range []harness.ActionType{
			harness.Begin, harness.Deliver, harness.Crash, harness.Drop,
		} {
			a, ok := w.Choose(next, 0)
			require.True(t, ok, next)
			isInSpace, before := !isOld || next != harness.Drop, f.at
			require.Equal(t, isInSpace, f.Allows(&a), a)
			require.NoError(t, w.Apply(a))
			require.NoError(t, f.Took(a))
			require.Equal(t, isInSpace, f.at != before, a)
		}
	}
}
