package paxoscommit

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// vote sends a client's request to rm1, and then its resource's vote.
func (p *fixture) vote(v core.Value) core.Output {
	p.t.Helper()
	out := p.get(msg(core.MsgRequest, client(), rmRole(1)))
	require.Equal(p.t, core.MsgPrepare, out.Send[0].Type)
	return p.get(valued(core.MsgVote, 1, rmRole(1), v))
}

func TestResourceManagerWritesNothing(t *testing.T) {
	for _, v := range []core.Value{core.Prepared, core.Aborted} {
		l := apart(t, 2, 3, 1, OptShortCircuit)
		out := newFixture(t, Protocol{}, l, rmRole(1)).vote(v)
		require.Empty(t, out.Records)
		require.Empty(t, out.Send)
		require.NotEmpty(t, out.Gated)
	}
}

// Every message that reveals its sender's state is gated, under any message loss; see checkOutput.
func TestMessagesThatRevealStateAreGated(t *testing.T) {
	for _, p := range []Protocol{{}, {Faster: true}} {
		c := newCluster(p, apart(t, 3, 3, 2, OptShortCircuit))
		c.watch = true
		c.check = func(out *core.Output) { checkOutput(t, out) }
		sent := map[core.MsgType]bool{}
		for seq, rule := range []struct {
			lost core.MsgType
			vote core.Value
		}{
			{core.NoMsg, core.Prepared},
			{core.NoMsg, core.Aborted},
			{core.MsgPhase2b, core.Prepared}, // so that a leader takes over
			{core.MsgBeginCommit, core.Prepared},
		} {
			c.lost = func(m *core.Message) bool { return m.Type == rule.lost && m.Bal == 0 }
			c.vote = func(*core.Message) core.Value { return rule.vote }
			c.request(1, txID(seq+1), core.FullSet(3))
			require.NoError(t, c.run())
			for n := range c.nodes {
				c.restart(t, core.NodeID(n+1))
			}
			for range 4 {
				c.fireAll(t)
				require.NoError(t, c.run())
			}
		}
		for _, m := range c.sent {
			sent[m.Type] = true
		}
		for _, typ := range []core.MsgType{
			core.MsgPhase1a, core.MsgPhase1b, core.MsgPhase2a, core.MsgPhase2b, core.MsgRejected,
			core.MsgQuery, core.MsgBeginCommit, core.MsgAbort, core.MsgCommit, core.MsgForgotten,
		} {
			require.True(t, sent[typ], "%v was never sent, so nothing was shown of it", typ)
		}
	}
}

func TestOnlyAMajorityOfAcceptorsIsUsed(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 5, 2), rmRole(1))
	out := p.vote(core.Prepared)
	require.Equal(t, []string{
		"rm1->ldr1 begin-commit tx=c1.1",
		"rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
		"rm1->acc2 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
		"rm1->acc3 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
	}, texts(out.Gated))
	out = p.fire(rmRole(1), core.TimerRetry)
	require.Len(t, out.Gated, 5+2, "all acceptors on a timeout, and a query to every leader")
	require.Equal(t, "rm1->acc5 phase2a tx=c1.1 bal=0 ins=1 val=prepared", out.Gated[4].String())
	require.Equal(t, "rm1->ldr2 query tx=c1.1", out.Gated[6].String())
	out = p.get(msg(core.MsgPrepare, ldrRole(1), rmRole(1)))
	require.Len(t, out.Gated, 5, "asked again, it has not been heard by the few")
}

func TestVoteIsCastOnce(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(2))
	out := p.get(msg(core.MsgPrepare, ldrRole(1), rmRole(2)))
	require.Equal(t, []string{"rm2->res2 prepare tx=c1.1"}, texts(out.Send))
	out = p.get(msg(core.MsgPrepare, ldrRole(1), rmRole(2)))
	require.Equal(t, []core.DropReason{core.DropDuplicate}, reasons(out.Dropped), "it is thinking")
	p.get(valued(core.MsgVote, 2, rmRole(2), core.Aborted))
	out = p.get(valued(core.MsgVote, 2, rmRole(2), core.Prepared))
	require.Equal(t, []core.DropReason{core.DropDuplicate}, reasons(out.Dropped))
	out = p.get(msg(core.MsgPrepare, ldrRole(1), rmRole(2)))
	require.Equal(t, "rm2->acc1 phase2a tx=c1.1 bal=0 ins=2 val=aborted", out.Gated[0].String())
}

func TestFoundTransactionIsVotedOn(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(2))
	out := p.get(valued(core.MsgFound, 2, rmRole(2), core.Prepared)) // prepared before a restart
	require.Equal(t, "rm2->acc1 phase2a tx=c1.1 bal=0 ins=2 val=prepared", out.Gated[0].String())
	p = newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(2))
	out = p.get(valued(core.MsgVote, 2, rmRole(2), core.Aborted)) // for an incarnation that is gone
	require.Equal(t, []core.DropReason{core.DropUnknown}, reasons(out.Dropped))
}

func TestMergedBegin(t *testing.T) {
	l := apart(t, 2, 3, 1, OptMergeBegin)
	l.Place(ldrRole(1), l.NodeOf(accRole(2)))
	out := newFixture(t, Protocol{}, l, rmRole(1)).vote(core.Prepared)
	require.Equal(t, []string{
		"rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
		"rm1->acc2 phase2a tx=c1.1 bal=0 ins=1 val=prepared begin",
	}, texts(out.Gated))

	p := newFixture(t, Protocol{}, l, ldrRole(1))
	got := p.get(out.Gated[1])
	require.Equal(t, []string{"ldr1->rm2 prepare tx=c1.1"}, texts(got.Send))
	require.Equal(t, []string{
		"acc2 retry tx=c1.1", "acc2 flush tx=c1.1", "ldr1 retry tx=c1.1",
		"ldr1 takeover tx=c1.1",
	}, texts(got.Arm))
	got = p.get(out.Gated[1])
	require.Equal(t, []core.DropReason{core.DropDuplicate, core.DropDuplicate},
		reasons(got.Dropped), "of the acceptor and of the leader")
	p = newFixture(t, Protocol{}, l, accRole(1))
	p.fails(core.Input{Type: core.InputMessage, Msg: withTo(out.Gated[1], accRole(1))},
		core.ErrMalformed)

	// A leader beside an acceptor that is not used in the normal case gets its own message.
	l.Place(ldrRole(1), l.NodeOf(accRole(3)))
	out = newFixture(t, Protocol{}, l, rmRole(1)).vote(core.Prepared)
	require.Equal(t, "rm1->ldr1 begin-commit tx=c1.1", out.Gated[0].String())
	require.Len(t, out.Gated, 3)
}

// The leader shares a node with acc1 in each case.
func TestOnlyFirstRMMergesBeginAndOnlyIntoPhase2a(t *testing.T) {
	colocated := func(options ...int) *fixture {
		l := apart(t, 2, 3, 1, options...)
		l.Place(ldrRole(1), l.NodeOf(accRole(1)))
		return newFixture(t, Protocol{}, l, rmRole(1))
	}
	for _, p := range []*fixture{colocated(), colocated(OptMergeBegin, OptRelayed)} {
		require.Equal(t, "rm1->ldr1 begin-commit tx=c1.1", p.vote(core.Prepared).Gated[0].String())
	}
	p := colocated(OptMergeBegin)
	p.get(msg(core.MsgPrepare, ldrRole(1), rmRole(1)))
	require.Equal(t, []string{
		"rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
		"rm1->acc2 phase2a tx=c1.1 bal=0 ins=1 val=prepared",
	}, texts(p.get(valued(core.MsgVote, 1, rmRole(1), core.Prepared)).Gated))
}

func withTo(m core.Message, to core.Role) core.Message {
	m.To = to
	return m
}

func TestShortCircuit(t *testing.T) {
	for _, tc := range []struct {
		name    string
		p       Protocol
		options []int
		vote    core.Value
		want    []string
	}{
		{"on", Protocol{}, []int{OptShortCircuit}, core.Aborted, []string{
			"rm1->ldr1 abort tx=c1.1",
		}},
		{"faster", Protocol{Faster: true}, []int{OptShortCircuit}, core.Aborted, []string{
			"rm1->ldr1 abort tx=c1.1", "rm1->rm2 abort tx=c1.1",
		}},
		{"off", Protocol{}, nil, core.Aborted, nil},
		{"prepared", Protocol{}, []int{OptShortCircuit}, core.Prepared, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := apart(t, 2, 3, 1, tc.options...)
			out := newFixture(t, tc.p, l, rmRole(1)).vote(tc.vote)
			require.Equal(t, tc.want, texts(out.Gated[3:]), "after begin-commit and phase 2a")
		})
	}

	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), ldrRole(1))
	out := p.get(msg(core.MsgAbort, rmRole(1), ldrRole(1)))
	require.Subset(t, texts(out.Send), []string{"ldr1->rm1 abort tx=c1.1", "ldr1->rm2 abort tx=c1.1"})
	require.Equal(t, []string{"ldr1 retry tx=c1.1"}, texts(out.Arm), "nothing to take over")

	p = newFixture(t, Protocol{Faster: true}, apart(t, 2, 3, 1), rmRole(2))
	out = p.get(msg(core.MsgAbort, rmRole(1), rmRole(2)))
	require.Equal(t, []string{"rm2 learns aborted tx=c1.1"}, texts(out.Decided))
}

func TestFasterDecidesAtResourceManagers(t *testing.T) {
	l := apart(t, 2, 3, 1)
	out := newFixture(t, Protocol{Faster: true}, l, accRole(1)).get(
		phase2a(rmRole(2), 0, aborted(2)))
	require.Equal(t, []string{
		"acc1->rm1 phase2b tx=c1.1 bal=0 ins=2 val=aborted",
		"acc1->rm2 phase2b tx=c1.1 bal=0 ins=2 val=aborted",
	}, texts(out.Gated))

	p := newFixture(t, Protocol{Faster: true}, l, rmRole(1))
	p.vote(core.Prepared)
	require.Empty(t, p.get(phase2b(1, rmRole(1), 0, prepared(1, 2))))
	require.Empty(t, p.get(phase2b(1, rmRole(1), 0, prepared(1, 2))), "one acceptor twice")
	out = p.get(phase2b(2, rmRole(1), 0, prepared(1, 2)))
	require.Equal(t, []string{"rm1 learns committed tx=c1.1"}, texts(out.Decided))
	require.Equal(t, []string{"rm1->res1 commit tx=c1.1"}, texts(out.Gated))
	require.Equal(t, []string{"rm1->cl1 commit tx=c1.1"}, texts(out.Send))

	// The leader learns it from those who are done.
	out = p.get(valued(core.MsgDone, 1, rmRole(1), core.Committed))
	require.Equal(t, []string{"rm1->ldr1 done tx=c1.1 val=committed"}, texts(out.Send))
}

func TestOutcomeGoesToTheDatabaseUntilItIsApplied(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(1))
	p.vote(core.Prepared)
	commit := msg(core.MsgCommit, ldrRole(1), rmRole(1))
	require.Equal(t, []string{"rm1->res1 commit tx=c1.1"}, texts(p.get(commit).Gated))
	require.Equal(t, []core.DropReason{core.DropDuplicate}, reasons(p.get(commit).Dropped))
	out := p.fire(rmRole(1), core.TimerRetry)
	require.Equal(t, []string{"rm1->res1 commit tx=c1.1"}, texts(out.Gated))
	// A process that knows nothing of the transaction can do it as well.
	require.Empty(t, p.restart(1))
	require.Equal(t, []string{"rm1->res1 commit tx=c1.1"}, texts(p.get(commit).Gated))
	p.get(valued(core.MsgDone, 1, rmRole(1), core.Committed))
	out = p.fire(rmRole(1), core.TimerRetry)
	require.Equal(t, []string{"rm1->ldr1 done tx=c1.1 val=committed"}, texts(out.Send))
}

// A PREPARE can be delayed past the abort, and past everything after it.
func TestDelayedPrepareIsRolledBack(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(1))
	p.get(msg(core.MsgAbort, ldrRole(1), rmRole(1)))
	late := valued(core.MsgVote, 1, rmRole(1), core.Prepared)
	require.Equal(t, []string{"rm1->res1 abort tx=c1.1"}, texts(p.get(late).Gated))
	p.get(msg(core.MsgForget, ldrRole(1), rmRole(1)))
	require.Equal(t, []string{"rm1->res1 forget tx=c1.1 low=0"}, texts(p.get(late).Send))
	// A process that knows nothing votes, asks, and hears from an acceptor that it is finished.
	p.restart(1)
	require.NotEmpty(t, p.get(valued(core.MsgFound, 1, rmRole(1), core.Prepared)).Gated)
	out := p.get(msg(core.MsgForgotten, accRole(1), rmRole(1)))
	require.Equal(t, []string{"rm1->res1 forget tx=c1.1 low=0"}, texts(out.Send))
}

// A client's first two transactions are finished, and the messages about the first were lost. The
// database may still hold both.
func TestForgetCoversAllUpToLow(t *testing.T) {
	p := newFixture(t, Protocol{}, apart(t, 2, 3, 1), rmRole(1))
	for seq := range 3 {
		m := msg(core.MsgRequest, client(), rmRole(1))
		m.Tx = txID(seq + 1)
		p.get(m)
	}
	forget := msg(core.MsgForget, ldrRole(1), rmRole(1))
	forget.Tx, forget.Low = txID(2), 2
	out := p.get(forget)
	var told []string
	for _, m := range out.Send {
		told = append(told, m.String())
	}
	require.Equal(t, []string{
		"rm1->res1 forget tx=c1.1 low=0", "rm1->res1 forget tx=c1.2 low=0",
	}, told)
	require.Len(t, out.Disarm, 2)
	var left []core.TxID
	p.node.Remember(func(_ core.Role, tx core.TxID) { left = append(left, tx) })
	require.Equal(t, []core.TxID{txID(3)}, left)
}
