package bank_test

import (
	"math/rand/v2"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/bank"

	"github.com/stretchr/testify/require"
)

// newBank has accounts 1, 3 and 5 with 100 each; 2 and 4 are at another bank.
func newBank() *bank.Bank {
	b := &bank.Bank{}
	b.Reset(1, 2, 100)
	return b
}

func tx(seq uint32) core.TxID { return core.TxID{Origin: 1, Seq: seq} }

func transfer(from, to bank.Account, amount int64) bank.Work {
	return bank.Work{From: from, To: to, Amount: amount}
}

const members = core.Set(3)

func prepare(b *bank.Bank, tx core.TxID, w bank.Work) core.Value {
	return b.Prepare(&core.Message{Tx: tx, Members: members}, w)
}

func TestLocksAreHeldFromPrepareToOutcome(t *testing.T) {
	b := newBank()
	require.Equal(t, core.Prepared, prepare(b, tx(1), transfer(1, 2, 30)))
	require.Equal(t, core.NoValue, prepare(b, tx(1), transfer(1, 2, 30)), "asked again")
	require.Equal(t, core.Aborted, prepare(b, tx(2), transfer(3, 1, 1)), "no wait")
	require.Equal(t, core.Aborted, prepare(b, tx(5), bank.Work{Read: bank.SetOf(1)}))
	require.Equal(t, core.Prepared, prepare(b, tx(3), transfer(3, 5, 1)), "others are free")
	require.Equal(t, int64(100), b.Balance(1), "nothing moves before the outcome")
	require.True(t, b.Finish(tx(1), core.Committed))
	require.Equal(t, int64(70), b.Balance(1))
	require.Equal(t, core.Prepared, prepare(b, tx(6), transfer(2, 1, 1)))
	require.True(t, b.Finish(tx(6), core.Aborted))
	require.Equal(t, int64(70), b.Balance(1))
	require.Equal(t, core.Prepared, prepare(b, tx(4), bank.Work{Read: bank.SetOf(1)}))
}

func TestReadLocksAreSharedAndWriteLocksExclusive(t *testing.T) {
	b := newBank()
	read := bank.Work{Read: bank.SetOf(1, 2)}
	require.Equal(t, core.Prepared, prepare(b, tx(1), read))
	require.Equal(t, core.Prepared, prepare(b, tx(2), read))
	require.Equal(t, core.Aborted, prepare(b, tx(3), transfer(3, 1, 1)))
	require.Equal(t, core.Prepared, prepare(b, tx(4), transfer(3, 2, 1)), "2 is not here")
	require.True(t, b.Finish(tx(1), core.Committed))
	require.Equal(t, core.Aborted, prepare(b, tx(5), transfer(1, 5, 1)), "the other still reads")
	require.True(t, b.Finish(tx(2), core.Committed))
	require.Equal(t, core.Prepared, prepare(b, tx(6), transfer(1, 5, 1)))
	require.Equal(t, core.Aborted, prepare(b, tx(7), read))
	require.True(t, b.Finish(tx(4), core.Aborted))
	require.Equal(t, core.Prepared, prepare(b, tx(8), bank.Work{Read: bank.SetOf(3), ForUpdate: true}))
	require.Equal(t, core.Aborted, prepare(b, tx(9), bank.Work{Read: bank.SetOf(2, 3)}))
}

func TestHighestAccountNumberWorks(t *testing.T) {
	b := newBank()
	const last = bank.MaxAccounts - 1 // with resource manager 1 of 2
	all := bank.FullSet(bank.MaxAccounts)
	require.Equal(t, core.Prepared, prepare(b, tx(1), bank.Work{Read: all}))
	require.True(t, b.Finish(tx(1), core.Committed))
	require.Equal(t, core.Prepared, prepare(b, tx(2), transfer(1, last, 30)))
	require.Equal(t, core.Prepared, prepare(b, tx(3), transfer(last-2, 2, 1)))
	require.True(t, b.Finish(tx(2), core.Committed))
	require.Equal(t, int64(130), b.Balance(last))
	require.Equal(t, "1,2,50000", bank.SetOf(2, 50000, 1, 2).String())
	sum := int64(0)
	for i, a := range all.All {
		if i+1 != int(a) {
			t.Fatalf("account %d is at %d", a, i)
		}
		if b.Has(a) {
			sum += b.Balance(a)
		}
	}
	require.Equal(t, int64(100*bank.MaxAccounts/2), sum)
}

func TestInsufficientFundsVoteAborted(t *testing.T) {
	b := newBank()
	require.Equal(t, core.Aborted, prepare(b, tx(1), transfer(1, 3, 101)))
	require.Equal(t, core.Prepared, prepare(b, tx(2), transfer(1, 3, 100)), "unlocked")
	require.Equal(t, core.Prepared, prepare(b, tx(3), transfer(2, 5, 1000)), "not ours")
	require.True(t, b.Finish(tx(2), core.Committed))
	require.Equal(t, int64(0), b.Balance(1))
	require.Equal(t, int64(200), b.Balance(3))
}

func TestTransferToItselfChangesNothing(t *testing.T) {
	b := newBank()
	require.Equal(t, core.Aborted, prepare(b, tx(1), transfer(1, 1, 101)))
	require.Equal(t, core.Prepared, prepare(b, tx(2), transfer(1, 1, 100)))
	require.True(t, b.Finish(tx(2), core.Committed))
	require.Equal(t, int64(100), b.Balance(1))
}

func TestEffectsAreAppliedOnce(t *testing.T) {
	b := newBank()
	prepare(b, tx(1), transfer(1, 3, 10))
	require.True(t, b.Holds(tx(1)))
	require.True(t, b.Finish(tx(1), core.Committed))
	require.False(t, b.Holds(tx(1)))
	require.False(t, b.Finish(tx(1), core.Committed), "nothing is held any more")
	require.Equal(t, core.NoValue, prepare(b, tx(1), transfer(1, 3, 10)), "the session is over")
	require.Equal(t, int64(90), b.Balance(1))
	require.Equal(t, int64(110), b.Balance(3))
}

// An abort is not remembered, neither by PostgreSQL nor by MariaDB.
func TestAbortDoesNotFenceDelayedPrepare(t *testing.T) {
	b := newBank()
	require.False(t, b.Finish(tx(1), core.Aborted))
	require.Equal(t, core.Prepared, prepare(b, tx(1), transfer(1, 3, 10)))
	require.True(t, b.Finish(tx(1), core.Aborted))
	require.Equal(t, int64(100), b.Balance(1))
}

func TestASessionThatIsClosedCannotPrepare(t *testing.T) {
	b := newBank()
	b.Close(tx(1), 0)
	b.Close(tx(5), 4)
	for _, seq := range []uint32{1, 3, 4, 5} {
		require.Equal(t, core.NoValue, prepare(b, tx(seq), transfer(1, 3, 10)), seq)
	}
	require.Equal(t, core.Prepared, prepare(b, tx(6), transfer(1, 3, 10)))
}

// While the preparing session is connected, another process gets no response, because any response
// would imply that the transaction is resolved.
func TestMariaDBResolvesOnlyInPreparingSession(t *testing.T) {
	for _, c := range []struct {
		name string
		ends func(*bank.Bank)
		can  bool
	}{
		{"another process", (*bank.Bank).Switch, false},
		{"its own again", func(b *bank.Bank) { b.Switch(); b.Switch() }, true},
		{"another one after a crash", func(b *bank.Bank) { b.Crash(); b.Switch() }, true},
		{"another one, which crashes", func(b *bank.Bank) { b.Switch(); b.Crash() }, false},
		{"another one, after all have gone", func(b *bank.Bank) { b.Switch(); b.Disconnect() }, true},
	} {
		for _, mariaDB := range []bool{false, true} {
			b := newBank()
			b.MariaDB = mariaDB
			require.Equal(t, core.Prepared, prepare(b, tx(1), transfer(1, 2, 10)))
			c.ends(b)
			did, answer, err := b.Take(&core.Message{Type: core.MsgCommit, Tx: tx(1)}, nil)
			require.NoError(t, err)
			if c.can || !mariaDB {
				require.Equal(t, bank.Applied, did, c.name)
				require.Equal(t, core.Committed, answer.Val, c.name)
				continue
			}
			require.Equal(t, bank.NoEffect, did, c.name)
			require.Equal(t, core.NoValue, answer.Val, c.name)
			require.True(t, b.Holds(tx(1)), c.name)
		}
	}
}

// MariaDB releases read locks at the prepare, except those of a read for update.
func TestMariaDBReleasesReadLocksAtPrepare(t *testing.T) {
	for _, mariaDB := range []bool{false, true} {
		for _, forUpdate := range []bool{false, true} {
			b := newBank()
			b.MariaDB = mariaDB
			read := bank.Work{Read: bank.SetOf(1), ForUpdate: forUpdate}
			require.Equal(t, core.Prepared, prepare(b, tx(1), read))
			want := core.Aborted
			if mariaDB && !forUpdate {
				want = core.Prepared
			}
			require.Equal(t, want, prepare(b, tx(2), transfer(1, 2, 10)))
		}
	}
}

func TestFoundListsPreparedTransactions(t *testing.T) {
	b := newBank()
	ask := core.Message{Tx: tx(3), Members: core.SetOf(1, 3), Bal: 7}
	require.Equal(t, core.Prepared, b.Prepare(&ask, transfer(1, 2, 1)))
	prepare(b, tx(1), transfer(3, 2, 1))
	prepare(b, tx(2), transfer(5, 2, 1))
	require.True(t, b.Finish(tx(2), core.Committed))
	var got []core.Message
	b.Found(func(m core.Message) { got = append(got, m) })
	from, to := core.Role{Kind: core.Resource, ID: 1}, core.Role{Kind: core.RM, ID: 1}
	require.Equal(t, []core.Message{{
		Type: core.MsgFound, Val: core.Prepared, From: from, To: to, Tx: tx(1), Members: members,
	}, {
		Type: core.MsgFound, Val: core.Prepared, From: from, To: to, Tx: tx(3),
		Members: core.SetOf(1, 3), Bal: 7,
	}}, got)
}

// In any order of requests and outcomes, two banks conserve money, no balance is negative, and
// changing a copy of a bank leaves the original alone.
func TestMoneyIsConserved(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	a, b := &bank.Bank{}, &bank.Bank{}
	a.Reset(1, 2, 50)
	b.Reset(2, 2, 50)
	frozen := &bank.Bank{}
	frozen.CopyFrom(a)
	work, outcome := map[core.TxID]bank.Work{}, map[core.TxID]core.Value{}
	for seq := range uint32(3000) {
		id := tx(seq + 1)
		work[id] = transfer(1+rng.Int32N(4), 1+rng.Int32N(4), 1+rng.Int64N(60))
		outcome[id] = core.Committed
		for _, x := range []*bank.Bank{a, b} {
			if prepare(x, id, work[id]) != core.Prepared {
				outcome[id] = core.Aborted
			}
		}
		for back := range uint32(3) { // outcomes are delayed and duplicated
			if old := tx(seq + 1 - back - 1); back < seq && (back == 2 || rng.IntN(2) == 0) {
				a.Finish(old, outcome[old])
				b.Finish(old, outcome[old])
			}
		}
	}
	for id, v := range outcome {
		a.Finish(id, v)
		b.Finish(id, v)
	}
	sum, committed := int64(0), 0
	for account := range bank.Account(4) {
		x := []*bank.Bank{a, b}[account%2]
		require.GreaterOrEqual(t, x.Balance(account+1), int64(0))
		sum += x.Balance(account + 1)
	}
	for _, v := range outcome {
		if v == core.Committed {
			committed++
		}
	}
	require.Equal(t, int64(200), sum)
	require.Greater(t, committed, 100, "a test in which nothing moves shows nothing")
	require.Equal(t, int64(50), frozen.Balance(1))
}

func TestSetHasExactlyItsAccounts(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 20, 40, 300, 20_000} {
		most := min(3*size+1, bank.MaxAccounts)
		has, list := make([]bool, most+2), make([]bank.Account, size)
		for i := range list {
			list[i] = bank.Account(1 + rng.IntN(most))
			has[list[i]] = true
		}
		set := bank.SetOf(list...)
		for a, want := range has {
			require.Equal(t, want, set.Has(bank.Account(a)), "account %d of %d", a, size)
		}
	}
}
