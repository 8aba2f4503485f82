package harness

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

func TestLogMustCarryMarkUnlessItsTransactionWasUnknown(t *testing.T) {
	leader, tx := core.Role{Kind: core.Leader, ID: 2}, core.TxID{Origin: 1, Seq: 47}
	forgotten := core.Input{
		Type: core.InputMessage, Msg: core.Message{Type: core.MsgForgotten, To: leader, Tx: tx, Low: 12},
	}
	for reason, mustCarry := range map[core.DropReason]bool{
		core.DropUnknown: false, core.DropStale: true,
	} {
		var marks lowWaterMarks
		dropped := core.Output{Dropped: []core.Drop{{Reason: reason, Role: leader, Tx: tx}}}
		marks.step(&forgotten, &dropped, nil, false)
		var logged core.Output
		logged.Write(core.RecordForget, leader, core.TxID{Origin: 1, Seq: 60}, core.SetOf(1))
		marks.step(&core.Input{Type: core.InputTimer}, &logged, nil, false)
		require.Equal(t, mustCarry, len(marks.written) > 0, reason)
	}
}

func TestLogMustCarryMarkIfSameStepWritesRecord(t *testing.T) {
	leader, tx := core.Role{Kind: core.Leader, ID: 2}, core.TxID{Origin: 1, Seq: 47}
	forgotten := core.Message{Type: core.MsgForgotten, To: leader, Tx: tx, Low: 12}
	out := core.Output{Dropped: []core.Drop{{Reason: core.DropUnknown, Role: leader, Tx: tx}}}
	out.Write(core.RecordForget, leader, tx, core.SetOf(1))
	var marks lowWaterMarks
	marks.step(&core.Input{Type: core.InputMessage, Msg: forgotten}, &out, nil, false)
	require.NotEmpty(t, marks.written)
}
