package explore

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// spinning is a protocol in which each copy of the request moves rm1 along a cycle of three states.
// Only rm2 does something visible.
type spinning struct{ randomProtocol }

func (spinning) New() core.Machine { return &spinner{} }

type spinner struct{ automaton }

func (s *spinner) CopyFrom(src core.Machine) { *s = *src.(*spinner) }

func (s *spinner) Step(in *core.Input, out *core.Output) error {
	m, peer := &in.Msg, core.Role{Kind: core.RM, ID: 3 - s.id}
	switch m.Type {
	case core.MsgRequest:
		s.mode = (s.mode + 1) % 3
		core.PutMessage(&out.Send, core.MsgQuery, m.To, peer, m.Tx, m.Members)
	case core.MsgQuery:
		core.PutMessage(&out.Send, core.MsgVote, m.To, peer, m.Tx, m.Members).Val = core.Aborted
	default:
	}
	return nil
}

func TestCycleOfOneNodeDoesNotPostponeOthersForever(t *testing.T) {
	c := newConfig(t, spinning{}, Size{RMs: 2})
	c.noBisimulation = true // it would merge the states of the cycle
	require.NotNil(t, compareReductions(t, c, 0))
}
