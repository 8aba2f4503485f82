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
	badRestart    struct{ branch }
	withInvariant struct{ branch }
)

func (byValue) OnTimer(*protocol.Tx, core.TimerKind)  {}
func (*badRestart) OnRestart()                        {}
func (*withInvariant) Invariant([]core.Machine) error { return nil }

func TestInvalidRoleIsRejectedByName(t *testing.T) {
	valid := protocol.Role{Kind: core.TM, PerTx: &branch{}}
	for want, r := range map[string]protocol.Role{
		"linked.next has type *int":           {Kind: core.RM, PerTx: &linked{next: nil}},
		"PerProcess of rm":                    {Kind: core.RM, PerTx: &branch{}, PerProcess: &linked{}},
		"byValue.OnTimer would update a copy": {Kind: core.RM, PerTx: &byValue{}},
		"OnRestart would never be called":     {Kind: core.RM, PerTx: &badRestart{}},
		"Invariant would never be called":     {Kind: core.RM, PerTx: &withInvariant{}},
		"PerTx of rm: got <nil>":              {Kind: core.RM},
		"(nil), want a pointer to a struct":   {Kind: core.RM, PerTx: (*branch)(nil)},
		"Role.Kind must be":                   {Kind: core.Client, PerTx: &branch{}},
		"two roles have the kind tm":          valid,
	} {
		require.Contains(t, panicOf(func() { protocol.NewMachine(valid, r) }), want)
	}
}
