package paxoscommit

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/driver"

	"github.com/stretchr/testify/require"
)

func TestAnAcceptorAnswersAboutTheLatestTransactions(t *testing.T) {
	p := newFixture(t, Protocol{Keep: 2}, apart(t, 2, 3, 1), accRole(1))
	var log []core.Record
	var out core.Output
	for seq := 1; seq <= 3; seq++ {
		out = p.get(withTx(phase2a(rmRole(1), 0, aborted(1)), txID(seq)))
		log = append(log, out.Records...)
		forget := withTx(msg(core.MsgForget, ldrRole(1), accRole(1)), txID(seq))
		forget.Low = uint32(seq)
		out = p.get(forget)
		log = append(log, out.Records...)
	}
	require.Equal(t, []string{
		"acc1 acceptor tx=c1.3 mbal=0 bal=0 low=3 ins=1 val=aborted", "acc1 forget tx=c1.1 low=1",
	}, texts(out.Records))
	for range 2 {
		for seq, want := range []string{
			"acc1->ldr1 forgotten tx=c1.1 low=1",
			"acc1->ldr1 phase1b tx=c1.2 mbal=1 bal=0 ins=1 val=aborted",
			"acc1->ldr1 phase1b tx=c1.3 mbal=1 bal=0 ins=1 val=aborted",
		} {
			out = p.get(withTx(phase1a(1, 1, 1), txID(seq+1)))
			require.Equal(t, []string{want}, texts(out.Gated))
		}
		require.Empty(t, p.restart(3, log...).Arm, "it asks no leader about what is finished")
	}
}

// Servers report the number of open transactions, which excludes retained ones.
func TestRetainedTransactionsAreNotOpen(t *testing.T) {
	for _, keep := range []int{0, 2} {
		p := newFixture(t, Protocol{Keep: keep}, apart(t, 2, 3, 1), accRole(1))
		for seq := 1; seq <= 3; seq++ {
			p.get(withTx(phase2a(rmRole(1), 0, aborted(1)), txID(seq)))
		}
		p.get(withTx(msg(core.MsgForget, ldrRole(1), accRole(1)), txID(2)))
		var open []core.TxID
		p.node.Open(func(_ core.Role, tx core.TxID) { open = append(open, tx) })
		require.ElementsMatch(t, []core.TxID{txID(1), txID(3)}, open)
	}
}

// The highest ballot number outlives its transaction, and survives a compaction that keeps only the
// last forget record.
func TestALeaderUsesNoBallotTwice(t *testing.T) {
	p := newFixture(t, Protocol{Keep: 2}, apart(t, 2, 1, 2), ldrRole(1))
	for seq := 1; seq <= 3; seq++ {
		p.get(withTx(msg(core.MsgQuery, rmRole(1), ldrRole(1)), txID(seq)))
		out := p.do(core.Input{Type: core.InputTimer, Timer: core.Timer{
			Role: ldrRole(1), Kind: core.TimerTakeOver, Tx: txID(seq),
		}})
		require.Equal(t, []string{fmt.Sprintf("ldr1 ballot tx=c1.%d bal=%d", seq, 2*seq-1)},
			texts(out.Records))
		for rm := uint8(1); rm <= 2; rm++ {
			out = p.get(withTx(valued(core.MsgDone, rm, ldrRole(1), core.Committed), txID(seq)))
		}
		p.restart(4, out.Records...)
	}
}

// A restored database queries the outcome. Another one may have been restored too, and hold
// nothing; given the outcome, it would report a lost branch. After a restart the leader knows from
// the colocated acceptor's record that the transaction is finished.
func TestLookupAnswersOnlyQueryingDatabase(t *testing.T) {
	p := newFixture(t, Protocol{Keep: 2}, together(2, 1, 1), ldrRole(1))
	var log []core.Record
	forget := msg(core.MsgForget, ldrRole(1), accRole(1))
	forget.Low = 1
	for _, m := range []core.Message{
		phase2a(rmRole(1), 0, prepared(1)), phase2a(rmRole(2), 0, prepared(2)),
		valued(core.MsgDone, 1, ldrRole(1), core.Committed),
		valued(core.MsgDone, 2, ldrRole(1), core.Committed), forget,
	} {
		log = append(log, p.get(m).Records...)
	}
	for range 2 {
		asks := msg(core.MsgQuery, rmRole(2), ldrRole(1))
		asks.Val = core.Prepared
		require.Empty(t, p.get(asks).Send)
		p.node.Open(func(r core.Role, _ core.TxID) {
			require.Fail(t, "what is finished counts as open while its outcome is looked for", "at %v", r)
		})
		bal := p.fire(ldrRole(1), core.TimerTakeOver).Records[0].Bal
		p.get(phase1b(1, 1, bal, 0, prepared(1, 2)))
		out := p.get(phase2b(1, ldrRole(1), bal, prepared(1, 2)))
		require.Equal(t, []string{"ldr1->rm2 commit tx=c1.1"}, texts(out.Send))
		p.restart(1, log...)
	}
}

// An operator mistypes the participants of a finished transaction. The lookup ends, and the correct
// query is answered, even if it arrives during that lookup.
func TestLookupWithWrongParticipantsTerminates(t *testing.T) {
	right, wrong := core.SetOf(1, 2), core.SetOf(1)
	found := "ldr1->acc1 phase2a tx=c1.1 bal=1 prepared=1,2"
	for _, c := range []struct {
		asked []core.Set
		want  string
	}{
		{[]core.Set{wrong}, "ldr1->rm1 forgotten tx=c1.1 low=0"},
		{[]core.Set{right}, found},
		{[]core.Set{wrong, right}, found},
		{[]core.Set{right, wrong}, found},
	} {
		p := newFixture(t, Protocol{Keep: 2}, together(2, 1, 1), ldrRole(1))
		forget := msg(core.MsgForget, ldrRole(1), accRole(1))
		forget.Low = 1
		for _, m := range []core.Message{
			phase2a(rmRole(1), 0, prepared(1)), phase2a(rmRole(2), 0, prepared(2)),
			valued(core.MsgDone, 1, ldrRole(1), core.Committed),
			valued(core.MsgDone, 2, ldrRole(1), core.Committed), forget,
		} {
			p.get(m)
		}
		for _, members := range c.asked {
			asks := msg(core.MsgQuery, client(), ldrRole(1))
			asks.Val, asks.Members = core.Prepared, members
			p.get(asks)
		}
		out := p.fire(ldrRole(1), core.TimerTakeOver)
		out = p.get(out.Gated[0])
		require.Len(t, out.Gated, 1)
		out = p.get(out.Gated[0])
		require.Equal(t, c.want, append(out.Gated, out.Send...)[0].String())
	}
}

// BenchmarkFinish measures one transaction at an acceptor: two votes and a MsgForget. Retention
// must not slow it down.
func BenchmarkFinish(b *testing.B) {
	for _, keep := range []int{0, 100, 100_000} {
		b.Run(fmt.Sprintf("keep=%d", keep), func(b *testing.B) {
			p, l := Protocol{Faster: true, Keep: keep}.New(), apart(b, 2, 3, 3)
			p.Reset(l, l.NodeOf(accRole(1)))
			seq := 0
			for range keep {
				seq++
				require.NoError(b, finishOne(p, seq))
			}
			b.ReportAllocs()
			for b.Loop() {
				seq++
				if err := finishOne(p, seq); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// finishOne makes an acceptor accept the votes of one transaction, and then finish it.
func finishOne(p core.Machine, seq int) error {
	var out driver.Output
	in := core.Input{Type: core.InputMessage}
	for _, m := range []core.Message{
		phase2a(rmRole(1), 0, prepared(1)), phase2a(rmRole(2), 0, prepared(2)),
		msg(core.MsgForget, ldrRole(1), accRole(1)),
	} {
		if in.Msg = withTx(m, txID(seq)); m.Type == core.MsgForget {
			in.Msg.Low = uint32(seq)
		}
		if err := p.Step(&in, &out.Output); err != nil {
			return err
		}
	}
	return nil
}

// The shortcut of finishCandidates finds what a scan of the whole table would, also after copies.
func TestFinishCandidatesMatchScan(t *testing.T) {
	shortcuts := 0
	for seed := range uint64(200) {
		random, r := rand.New(rand.NewPCG(seed, 0)), &rm{keeps: true}
		r.Reset(apart(t, 2, 3, 1), rmRole(1))
		for step := range 200 {
			m := withTx(msg(core.MsgForget, ldrRole(1), rmRole(1)), txID(3+step/4+random.IntN(12)))
			if m.Tx.Epoch += uint16(random.IntN(2)); random.IntN(2) == 0 {
				r.add(&m).vote = []core.Value{core.Prepared, core.Aborted}[min(random.IntN(20), 1)]
				continue
			}
			if r.txs.Len() > 0 { // a database has applied an outcome
				_, st := r.txs.At(random.IntN(r.txs.Len()))
				st.done = true
			}
			m.Low = uint32(step/4 + random.IntN(4))
			var want []core.TxID
			for _, i := range r.txs.Sorted(nil) {
				if tx, _ := r.txs.At(int(i)); m.Finishes(tx) || r.finished.Has(tx) {
					want = append(want, tx)
				}
			}
			require.Equal(t, want, r.finishCandidates(nil, &m), "seed %d, step %d", seed, step)
			if !r.holdsFinished && len(want) > 1 {
				shortcuts++
			}
			r.forgetUnlessHeld(&m, &core.Output{})
			next := &rm{}
			next.CopyFrom(r)
			r = next
		}
	}
	require.Greater(t, shortcuts, 100)
}
