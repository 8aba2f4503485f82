package paxoscommit

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// fixture is one node that a test drives directly. The default participants are rm1 and rm2.
type fixture struct {
	t    *testing.T
	node node
}

// newFixture returns the node of a role.
func newFixture(t *testing.T, p Protocol, l *core.Layout, role core.Role) *fixture {
	t.Helper()
	require.NoError(t, p.Validate(l))
	return &fixture{t, newNode(p, l, l.NodeOf(role))}
}

// do gives the node an input, which must succeed.
func (p *fixture) do(in core.Input) core.Output {
	p.t.Helper()
	var out core.Output
	require.NoError(p.t, p.node.Step(&in, &out))
	checkOutput(p.t, &out)
	return out
}

func (p *fixture) get(m core.Message) core.Output {
	p.t.Helper()
	return p.do(core.Input{Type: core.InputMessage, Msg: m})
}

func (p *fixture) fire(r core.Role, k core.TimerKind) core.Output {
	p.t.Helper()
	return p.do(core.Input{
		Type: core.InputTimer, Timer: core.Timer{Role: r, Kind: k, Tx: txID(1)},
	})
}

// restart resets the node and gives it some records back.
func (p *fixture) restart(node core.NodeID, records ...core.Record) core.Output {
	p.t.Helper()
	p.node.Reset(p.node.layout, node)
	for _, rec := range records {
		require.Empty(p.t, p.do(core.Input{Type: core.InputRecord, Rec: rec}))
	}
	return p.do(core.Input{Type: core.InputRestart})
}

// fails gives the node an input that it must reject without a state change.
func (p *fixture) fails(in core.Input, want error) {
	p.t.Helper()
	before := p.node.AppendKey(nil)
	var out core.Output
	require.ErrorIs(p.t, p.node.Step(&in, &out), want)
	require.Equal(p.t, before, p.node.AppendKey(nil))
	require.Equal(p.t, core.Output{}, out)
}

// open returns the transactions that the node does not know to be finished.
func (p *fixture) open() (open []core.TxID) {
	p.node.Open(func(_ core.Role, tx core.TxID) { open = append(open, tx) })
	return open
}

// retained returns the finished transactions that acc1 retains, each with its position.
func (p *fixture) retained() map[core.TxID]uint32 {
	positions := map[core.TxID]uint32{}
	Ended(p.node.Process, accRole(1), func(tx core.TxID, n uint32) { positions[tx] = n })
	return positions
}

// checkOutput checks the invariants of every output: a message that reveals its sender's state is
// gated, and no timer is both armed and disarmed.
func checkOutput(t testing.TB, out *core.Output) {
	t.Helper()
	for _, m := range out.Send {
		switch m.Type {
		case core.MsgPrepare, core.MsgForget: // requests, and facts that are durable everywhere
		case core.MsgEnlist, core.MsgJoin: // requests
		case core.MsgEnlisted: // what the registrar has made durable
		case core.MsgTooLate: // of a leader, what is chosen
			require.Equal(t, core.Leader, m.From.Kind, "%v is not gated", m)
		case core.MsgCommit, core.MsgAbort, core.MsgDone: // outcomes, which no crash undoes
		case core.MsgPhase2a: // of a ballot whose phase 1 is over, so its record is durable
			require.Equal(t, core.Leader, m.From.Kind, "%v is not gated", m)
		case core.MsgForgotten: // of a leader that answers from catch-up, without a low-water mark
			require.True(t, m.From.Kind == core.Leader && m.Low == 0, "%v is not gated", m)
		default:
			require.Fail(t, "not gated", "%v", m)
		}
	}
	for _, a := range out.Arm {
		for _, d := range out.Disarm {
			require.False(t, a.Role == d.Role && a.Kind == d.Kind && a.Tx == d.Tx, "%v twice", a)
		}
	}
}

func texts[T interface{ String() string }](list []T) []string {
	var s []string
	for _, x := range list {
		s = append(s, x.String())
	}
	return s
}

func reasons(drops []core.Drop) []core.DropReason {
	var s []core.DropReason
	for _, d := range drops {
		s = append(s, d.Reason)
	}
	return s
}

func rmRole(id uint8) core.Role  { return core.Role{Kind: core.RM, ID: id} }
func accRole(id uint8) core.Role { return core.Role{Kind: core.Acceptor, ID: id} }
func ldrRole(id uint8) core.Role { return core.Role{Kind: core.Leader, ID: id} }
func resRole(id uint8) core.Role { return core.Role{Kind: core.Resource, ID: id} }
func client() core.Role          { return core.Role{Kind: core.Client, ID: 1} }

func msg(t core.MsgType, from, to core.Role) core.Message {
	return core.Message{Type: t, From: from, To: to, Tx: txID(1), Members: core.FullSet(2)}
}

func withMembers(m core.Message, ids ...uint8) core.Message {
	m.Members = core.SetOf(ids...)
	return m
}

func withVal(m core.Message, v core.Value) core.Message {
	m.Val = v
	return m
}

func withLow(m core.Message, low uint32) core.Message {
	m.Low = low
	return m
}

// valued is a vote, found or done.
func valued(t core.MsgType, rm uint8, to core.Role, v core.Value) core.Message {
	m := msg(t, resRole(rm), to)
	if to.Kind == core.Leader {
		m.From = rmRole(rm)
	}
	m.Val = v
	return m
}

func phase1a(from, to uint8, bal core.Ballot) core.Message {
	m := msg(core.MsgPhase1a, ldrRole(from), accRole(to))
	m.Bal = bal
	return m
}

func phase1b(from, to uint8, mbal, bal core.Ballot, v core.Votes) core.Message {
	m := msg(core.MsgPhase1b, accRole(from), ldrRole(to))
	m.MBal, m.Bal, m.Votes = mbal, bal, v
	return m
}

func phase2a(from core.Role, bal core.Ballot, v core.Votes) core.Message {
	m := msg(core.MsgPhase2a, from, accRole(1))
	m.Bal, m.Votes = bal, v
	return m
}

func phase2b(from uint8, to core.Role, bal core.Ballot, v core.Votes) core.Message {
	m := msg(core.MsgPhase2b, accRole(from), to)
	m.Bal, m.Votes = bal, v
	return m
}

func prepared(ids ...uint8) core.Votes { return core.Votes{Prepared: core.SetOf(ids...)} }
func aborted(ids ...uint8) core.Votes  { return core.Votes{Aborted: core.SetOf(ids...)} }
