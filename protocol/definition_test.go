package protocol_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

type (
	linked struct {
		branch
		next *int
	}
	byValue       struct{ branch }
	misspelled    struct{ branch }
	badRestart    struct{ branch }
	withInvariant struct{ branch }
)

func (byValue) OnTimer(*protocol.Tx, core.TimerKind) {}
func (*badRestart) OnRestart()                       {}
func (*withInvariant) Invariant() error              { return nil }
func (*misspelled) OnRecover(*protocol.Tx)           {}

func TestInvalidRoleIsRejectedByName(t *testing.T) {
	valid := protocol.RoleConfig{Kind: core.TM, PerTx: &branch{}}
	for want, r := range map[string]protocol.RoleConfig{
		"linked.next has type *int":           {Kind: core.RM, PerTx: &linked{next: nil}},
		"Shared of rm":                        {Kind: core.RM, PerTx: &branch{}, Shared: &linked{}},
		"byValue.OnTimer would update a copy": {Kind: core.RM, PerTx: &byValue{}},
		"OnRestart would never be called":     {Kind: core.RM, PerTx: &badRestart{}},
		"OnRecover would never be called":     {Kind: core.RM, PerTx: &misspelled{}},
		"Invariant would never be called":     {Kind: core.RM, PerTx: &withInvariant{}},
		"PerTx of rm: got <nil>":              {Kind: core.RM},
		"(nil), want a pointer to a struct":   {Kind: core.RM, PerTx: (*branch)(nil)},
		"RoleConfig.Kind must be":             {Kind: core.Client, PerTx: &branch{}},
		"two roles have the kind tm":          valid,
	} {
		require.Contains(t, panicOf(func() { protocol.NewMachine(valid, r) }), want)
	}
}

type idle struct{}

func (idle) OnMessage(*protocol.Tx, core.Message) {}
func (idle) OnTimer(*protocol.Tx, core.TimerKind) {}
func (idle) OnRecord(*protocol.Tx, core.Record)   {}

func TestEmptyHandlersCanBeEmbedded(t *testing.T) {
	type state struct {
		idle
		n int
	}
	r := protocol.RoleConfig{Kind: core.RM, PerTx: &state{n: 1}}
	require.NotPanics(t, func() { protocol.NewMachine(r) })
}
