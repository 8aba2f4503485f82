package fuzz

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// forgetting is the correct journal. Its first participant refuses a prepare that overtakes its
// work (the policy OrderAborts), and forgets that refusal once it hears of the abort.
type forgetting struct{ journal }

var msgGo = core.Own[core.MsgType]("Go")

type forgettingVoter struct {
	journalVoter
	isFirst, hasRefused, isOver bool
}

func (p *forgettingVoter) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case m.Type == core.MsgRequest && !p.isAsked:
		p.isFirst = true
		p.client = m.From
		p.journalVoter.OnMessage(tx, core.Message{Type: core.MsgPrepare})
		tx.Send(tx.Self(), core.Message{Type: msgGo})
		return
	case m.Type == msgGo:
		tx.Send(journalTM, core.Message{Type: core.MsgRequest})
	case m.Type == core.MsgPrepare && p.isFirst && p.vote == core.NoValue && !p.isOver:
		p.hasRefused = true
		m = core.Message{Type: core.MsgVote, Val: core.Aborted}
	case m.Type == core.MsgVote && p.hasRefused:
		return
	case m.Type == core.MsgAbort:
		p.hasRefused, p.isOver = false, true
	}
	p.journalVoter.OnMessage(tx, m)
}

func (forgetting) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.TM, PerTx: &journalist{}},
		protocol.RoleConfig{Kind: core.RM, PerTx: &forgettingVoter{}})
}

func TestForgottenRefusalJustifiesItsAbort(t *testing.T) {
	o := Options{Faults: Drops | Duplicates | Refusals | Timeouts, CheckRuns: 1000}
	Check(t, forgetting{journal{isDeclared: true}}, o)
}
