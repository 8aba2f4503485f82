package harness

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// contenders take over forever after a restart. Only one of them changes its state.
type contenders struct {
	protocol.Defaults
	counter uint8
}

func (contenders) Name() string { return "contenders" }

func (contenders) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1, Leaders: 2}, core.Sizes{RMs: 1, Leaders: 7}
}

func (p contenders) New() core.Machine {
	return protocol.NewMachine(
		protocol.RoleConfig{Kind: core.Leader, Shared: &contender{counter: p.counter}},
		protocol.RoleConfig{Kind: core.RM, Shared: &contender{}})
}

type contender struct {
	counter  uint8
	timeouts int
}

func (*contender) OnMessage(*protocol.Tx, core.Message) {}
func (*contender) OnRecord(*protocol.Tx, core.Record)   {}
func (*contender) OnRestart(tx *protocol.Tx)            { tx.Arm(core.TimerTakeOver, core.Await{}) }

func (c *contender) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	if tx.Self().ID == c.counter {
		c.timeouts++
	}
	c.OnRestart(tx)
}

// A rotation that omitted a contender could change no machine, which ends the extension.
func TestExtensionGivesEachContenderAllTimeoutsAndTwoInARow(t *testing.T) {
	for n := 2; n <= 7; n++ {
		l, err := core.NewLayout(core.Sizes{RMs: 1, Leaders: n})
		require.NoError(t, err)
		for id := range core.FullSet(n).All() {
			w := NewWorld(&Config{
				Protocol: contenders{counter: id}, Layout: *l, Accounts: 1, Budget: Budget{Crash: 7},
			})
			for each := range core.FullSet(n).All() {
				node := l.NodeOf(core.Role{Kind: core.Leader, ID: each})
				require.NoError(t, w.Apply(Action{Type: Crash, Node: node}))
				require.NoError(t, w.Apply(Action{Type: Restart, Node: node}))
			}
			require.NoError(t, w.Apply(Action{Type: Settle}))
			var turns []byte
			f := newRotation(w, nil)
			f.taken = func(a Action) { turns = append(turns, a.Timer.Role.ID) }
			f.extend(func(*fairScheduler) bool { return false })
			require.Greater(t, bytes.Count(turns, []byte{id}), extensionTimeouts, "%d of %d", id, n)
			require.Equal(t, 1, bytes.Count(turns, []byte{id, id}), "%d of %d", id, n)
		}
	}
}
