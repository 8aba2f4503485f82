package bank

import (
	"encoding/binary"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/driver"

	"github.com/stretchr/testify/require"
)

// A thousand transfers are finished, and one is prepared. Every second transaction of the client
// never came to this node. The compacted log restores the same state as the full one.
func TestSummarySizeDependsOnOpenTransactions(t *testing.T) {
	b := newLab(t)
	for seq := uint32(1); seq <= 2001; seq += 2 {
		there := Work{From: 1, To: 2, Amount: 30}
		if seq%4 == 3 {
			there.From, there.To = there.To, there.From
		}
		b.node.Know(core.TxID{Origin: 1, Seq: seq}, there)
		b.take(core.MsgPrepare, core.RM, core.Resource, seq)
		if seq <= 2000 {
			b.take(core.MsgCommit, core.RM, core.Resource, seq)
			b.take(core.MsgForget, core.Leader, core.RM, seq)
		}
	}
	require.Len(t, b.log, 2002)
	b.start()
	whole := b.node.AppendKey(nil)
	require.Equal(t, []string{"res1->rm1 found tx=c1.2001 val=prepared bal=7"}, b.sent())

	var s Summary
	s.Reset(&b.node)
	for _, e := range b.log {
		require.NoError(t, s.Take(e))
	}
	b.log = nil
	s.Give(func(entry []byte) { b.log = append(b.log, append([]byte(nil), entry...)) })
	require.Equal(t, 5, len(b.log), "a start, the balances, what is over, one beyond a gap, held")
	b.start()
	require.Equal(t, whole, b.node.AppendKey(nil))
	require.Equal(t, []string{"res1->rm1 found tx=c1.2001 val=prepared bal=7"}, b.sent())
	b.take(core.MsgCommit, core.RM, core.Resource, 2001)
	require.Equal(t, int64(130), b.node.Bank(1).Balance(2))
	require.ErrorIs(t, s.Take([]byte{byte(EntryHeld)}), driver.ErrEntry)
}

// The resource manager participates in every second of a client's 10,000 transactions. Its messages
// have ballot 0, as in Paxos Commit.
func TestSummaryDoesNotGrowWithGaps(t *testing.T) {
	b := newLab(t)
	var s Summary
	s.Reset(&b.node)
	for seq := uint32(1); seq <= 10_000; seq += 2 {
		b.node.Know(core.TxID{Origin: 1, Seq: seq}, Work{From: 1, To: 2, Amount: 0})
		for _, typ := range []core.MsgType{core.MsgPrepare, core.MsgCommit} {
			m := core.Message{
				Type: typ, From: core.Role{Kind: core.RM, ID: 1}, To: core.Role{Kind: core.Resource, ID: 1},
				Tx: core.TxID{Origin: 1, Seq: seq}, Members: core.SetOf(1),
			}
			require.NoError(t, b.node.Step(&core.Input{Type: core.InputMessage, Msg: m}, &b.out))
			b.write()
			b.sync()
		}
		m := core.Message{
			Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1},
			To: core.Role{Kind: core.RM, ID: 1}, Tx: core.TxID{Origin: 1, Seq: seq},
			Members: core.SetOf(1), Low: seq,
		}
		require.NoError(t, b.node.Step(&core.Input{Type: core.InputMessage, Msg: m}, &b.out))
		b.write()
	}
	require.Greater(t, len(b.log), 10_000)
	for _, e := range b.log {
		require.NoError(t, s.Take(e))
	}
	entries := 0
	s.Give(func([]byte) { entries++ })
	require.Equal(t, 4, entries, "a start, the balances, what is over, one beyond a gap")
}

// The start count survives compaction, and is derived from logs of version 1, which lack it.
func TestStartsAreCounted(t *testing.T) {
	b := newLab(t)
	require.Equal(t, 1, b.node.Starts())
	b.log = [][]byte{{byte(driver.EntryStart)}, {byte(driver.EntryStart)}}
	for want := 3; want < 6; want++ {
		b.start()
		require.Equal(t, want, b.node.Starts())
		take, give := b.node.Compact()
		for _, e := range b.log {
			require.NoError(t, take(e))
		}
		b.log = nil
		give(func(entry []byte) { b.log = append(b.log, append([]byte(nil), entry...)) })
	}
}

// Format version 1 logged a resource manager's votes. A vote to abort in such a log stays in
// effect, also after compaction.
func TestVotesOfVersion1(t *testing.T) {
	refused := core.TxID{Origin: 1, Seq: 1}
	record := func(typ core.RecordType, val core.Value) []byte {
		return binary.AppendUvarint([]byte{
			byte(driver.EntryRecord), byte(typ), byte(val), byte(core.RM), 1, 0, 0, 0, 0,
		}, refused.Word())
	}
	end := []byte{1, 0, 0, 0} // the members, the votes, and the members that have joined
	b := newLab(t)
	b.log = [][]byte{
		{byte(driver.EntryStart)},
		append(record(core.RecordVote, core.Aborted), end...),
		append(record(core.RecordOutcome, core.Aborted), end...),
	}
	for range 2 {
		b.start()
		require.True(t, b.node.Bank(1).IsOver(refused))
		take, give := b.node.Compact()
		for _, e := range b.log {
			require.NoError(t, take(e))
		}
		b.log = nil
		give(func(entry []byte) {
			require.GreaterOrEqual(t, entry[0], byte(0x80))
			b.log = append(b.log, append([]byte(nil), entry...))
		})
	}
}
