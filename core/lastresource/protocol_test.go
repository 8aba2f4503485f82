package lastresource_test

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"

	"github.com/stretchr/testify/require"
)

// The other participants neither send decisions nor collect votes.
func TestOnlyLastResourceDecides(t *testing.T) {
	rm := func(id uint8) core.Role { return core.Role{Kind: core.RM, ID: id} }
	l, err := core.NewLayout(core.Sizes{RMs: 3})
	require.NoError(t, err)
	require.Equal(t, rm(3), lastresource.Decider(core.FullSet(3)))
	for _, c := range []struct {
		name     string
		from, to core.Role
		typ      core.MsgType
		want     error
	}{
		{"the decider asks to prepare", rm(3), rm(1), core.MsgPrepare, nil},
		{"another member asks to prepare", rm(2), rm(1), core.MsgPrepare, core.ErrMalformed},
		{"a vote for the decider", rm(1), rm(3), core.MsgVote, nil},
		{"a vote for another member", rm(1), rm(2), core.MsgVote, core.ErrMalformed},
		{"an outcome from another member", rm(2), rm(1), core.MsgCommit, core.ErrMalformed},
		{
			"another database decides",
			core.Role{Kind: core.Resource, ID: 1},
			rm(1), core.MsgDecided,
			core.ErrMalformed,
		},
		{"a leader", core.Role{Kind: core.Leader, ID: 1}, rm(1), core.MsgCommit, core.ErrMalformed},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := lastresource.Protocol{}.New()
			m.Reset(l, l.NodeOf(c.to))
			msg := core.Message{
				Type: c.typ, From: c.from, To: c.to, Tx: core.TxID{Origin: 1, Seq: 1},
				Members: core.FullSet(3), Val: core.Prepared,
			}
			require.ErrorIs(t, m.Step(&core.Input{Type: core.InputMessage, Msg: msg}, &core.Output{}),
				c.want)
		})
	}
}

func TestChangedParticipantSetIsRejected(t *testing.T) {
	l, err := core.NewLayout(core.Sizes{RMs: 3})
	require.NoError(t, err)
	in := core.Input{Type: core.InputMessage, Msg: core.Message{
		Type: core.MsgPrepare, From: core.Role{Kind: core.RM, ID: 3}, To: core.Role{Kind: core.RM, ID: 1},
		Tx: core.TxID{Origin: 1, Seq: 1}, Members: core.FullSet(3),
	}}
	m := lastresource.Protocol{}.New()
	m.Reset(l, l.NodeOf(in.Msg.To))
	require.NoError(t, m.Step(&in, &core.Output{}))
	in.Msg.Members = core.SetOf(1, 3)
	require.ErrorIs(t, m.Step(&in, &core.Output{}), core.ErrProtocol)
}
