package driver

import (
	"bytes"
	"fmt"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"

	"github.com/stretchr/testify/require"
)

// acceptorOf returns the first acceptor of a protocol with three of them, on a node of its own.
func acceptorOf(t testing.TB, p core.Protocol) (*Node, *core.Layout, core.Role) {
	t.Helper()
	l, err := core.LayoutFor(p, core.Sizes{RMs: 2, Acceptors: 3, Leaders: 3}, nil)
	require.NoError(t, err)
	acceptor := core.Role{Kind: core.Acceptor, ID: 1}
	n := &Node{Machine: p.New()}
	n.Reset(l, l.NodeOf(acceptor))
	return n, l, acceptor
}

// finished returns the log of an acceptor after the given number of transactions, all finished.
func finished(t testing.TB, n *Node, acceptor core.Role, txns uint32) (log [][]byte) {
	t.Helper()
	var out Output
	for seq := uint32(1); seq <= txns; seq++ {
		m := core.Message{To: acceptor, Members: 3, Tx: core.TxID{Origin: 1, Seq: seq}}
		for rm := uint8(1); rm <= 3; rm++ {
			m.Type, m.From = core.MsgPhase2a, (core.Role{Kind: core.RM, ID: rm})
			if rm < 3 {
				m.Votes = core.VoteOf(rm, core.Prepared)
			} else {
				m.Type, m.From = core.MsgForget, core.Role{Kind: core.Leader, ID: 1}
				m.Votes, m.Low = core.Votes{}, seq
			}
			require.NoError(t, n.Step(&core.Input{Type: core.InputMessage, Msg: m}, &out))
			out.Log(func(e []byte) { log = append(log, bytes.Clone(e)) })
			n.Synced(n.Written, &out)
		}
	}
	return log
}

func readLog(t testing.TB, n *Node, log [][]byte) (restarted core.Output) {
	t.Helper()
	replay := n.Replay()
	for _, e := range log {
		require.NoError(t, replay(e))
	}
	var out Output
	n.Start(&out)
	n.Start(&out)
	require.NoError(t, n.Restart(&out))
	return out.Output
}

func compacted(t testing.TB, n *Node, log [][]byte) [][]byte {
	t.Helper()
	take, give := n.Compact()
	for _, e := range log {
		require.NoError(t, take(e))
	}
	var short [][]byte
	give(func(e []byte) { short = append(short, bytes.Clone(e)) })
	return short
}

// Retention may be turned on, and later off again. Each configuration reads the log of the other,
// compacted or not.
func TestLogsAreCompatibleAcrossRetentionSettings(t *testing.T) {
	const txns, keep = 40, 10
	keeps, forgets := paxoscommit.Protocol{Keep: keep}, paxoscommit.Protocol{}
	for _, c := range []struct {
		wrote, reads core.Protocol
		asks         int // transactions that it considers open
	}{
		{keeps, keeps, 0}, {keeps, forgets, keep}, {forgets, keeps, 0}, {forgets, forgets, 0},
	} {
		writer, _, acceptor := acceptorOf(t, c.wrote)
		log := finished(t, writer, acceptor, txns)
		for _, log := range [][][]byte{log, compacted(t, writer, log)} {
			reader, _, _ := acceptorOf(t, c.reads)
			out := readLog(t, reader, log)
			require.Len(t, out.Arm, c.asks, "%s reads the log of %s", c.reads.Name(), c.wrote.Name())
			if c.wrote == c.reads {
				require.Equal(t, writer.Machine.AppendKey(nil), reader.Machine.AppendKey(nil))
			}
			more := finished(t, reader, acceptor, txns+1) // the old ones are finished, and one is new
			require.NotEmpty(t, more)
		}
	}
}

// BenchmarkKept compacts and replays the log of an acceptor with retention.
func BenchmarkKept(b *testing.B) {
	const keep = 100_000
	writer, _, acceptor := acceptorOf(b, paxoscommit.Protocol{Faster: true, Keep: keep})
	log := finished(b, writer, acceptor, keep)
	short := compacted(b, writer, log)
	size := 0
	for _, e := range short {
		size += len(e)
	}
	b.Run(fmt.Sprintf("compact/keep=%d", keep), func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			compacted(b, writer, short)
		}
		b.ReportMetric(float64(size), "B/log")
	})
	b.Run(fmt.Sprintf("read/keep=%d", keep), func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			reader, _, _ := acceptorOf(b, paxoscommit.Protocol{Faster: true, Keep: keep})
			readLog(b, reader, short)
		}
	})
}
