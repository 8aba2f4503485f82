package core

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// forgetByScan specifies Forget.
func forgetByScan(f *Finished, t *Table[int], tx TxID, low uint32) {
	if low > f.Low(tx) {
		for _, other := range slices.Backward(slices.Clone(t.Keys())) {
			if other.Origin == tx.Origin && other.Epoch == tx.Epoch && other.Seq <= low {
				t.Delete(other)
			}
		}
		f.Raise(tx, low)
	}
	t.Delete(tx)
	f.Add(tx)
}

// The tables also get transactions that are finished already, as in an outcome lookup.
func TestForgetAgreesWithScan(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var f, wantF Finished
		var table, want, saved Table[int]
		origins, width := 1+rng.IntN(1<<rng.IntN(7)), 1+rng.Uint64N(200)
		base := []uint64{1, math.MaxUint32 - 300}[seed%2]
		for step := range uint64(2000) {
			near := func() uint32 { return uint32(min(base+step/5+rng.Uint64N(width), math.MaxUint32)) }
			tx := TxID{Origin: uint16(rng.IntN(origins)), Epoch: uint16(rng.IntN(2)), Seq: near()}
			switch n := rng.IntN(500); {
			case n == 0:
				saved.CopyFrom(&table)
			case n == 1:
				table.CopyFrom(&saved)
				want.CopyFrom(&saved)
			case n < 100:
				low := near() * min(rng.Uint32N(4), 1)
				Forget(&f, &table, tx, low)
				forgetByScan(&wantF, &want, tx, low)
			default:
				table.Put(tx)
				want.Put(tx)
			}
			if !slices.Equal(want.Keys(), table.Keys()) {
				t.Fatalf("seed %d, step %d: %v, want %v", seed, step, table.Keys(), want.Keys())
			}
		}
		require.Equal(t, wantF, f)
	}
}

// A rising mark must cost no scan of a large table. An entry below the floor reveals one.
func TestForgetDoesNotScanLargeTable(t *testing.T) {
	var f Finished
	var table Table[int]
	const retained = 10 * maxScanned
	for seq := uint32(1); seq < 10*retained; seq++ {
		table.Put(TxID{Origin: 1, Seq: seq})
		if seq > retained {
			Forget(&f, &table, TxID{Origin: 1, Seq: seq - retained}, seq-retained)
		}
	}
	decoy := TxID{Origin: 1, Seq: 1}
	kept := table.floors
	table.floors = nil
	table.Put(decoy)
	table.floors = kept
	next := TxID{Origin: 1, Seq: f.Low(decoy) + 1}
	Forget(&f, &table, next, next.Seq)
	require.Nil(t, table.Get(next))
	require.NotNil(t, table.Get(decoy))
}

func TestFloorsDoNotGrowWithPastClients(t *testing.T) {
	var f Finished
	var table Table[int]
	const retained = 2 * maxScanned
	for origin := range uint16(10 * retained) {
		table.Put(TxID{Origin: origin + retained, Seq: 1})
		Forget(&f, &table, TxID{Origin: origin, Seq: 1}, 1)
		require.Less(t, len(table.floors), 3*retained)
	}
}
