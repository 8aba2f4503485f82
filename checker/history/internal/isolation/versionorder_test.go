package isolation

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// overlapping runs n transactions with blind writes one after the other, and gives them intervals
// that all overlap. So the history is strictly serializable, but its times do not show the order.
func overlapping(rng *rand.Rand, n int) *History {
	h := &History{Keys: 5}
	state := make([][]int32, h.Keys)
	for range n {
		txn := Txn{Call: rng.IntN(n), Return: n + rng.IntN(n), End: Committed}
		for _, k := range rng.Perm(h.Keys)[:2+rng.IntN(2)] {
			if rng.IntN(2) == 0 {
				txn.Ops = append(txn.Ops, Op{Key: int32(k), Read: true, Saw: state[k]})
				continue
			}
			state[k] = []int32{int32(h.Values)}
			txn.Ops = append(txn.Ops, Op{Key: int32(k), Value: int32(h.Values)})
			h.Values++
		}
		h.Txns = append(h.Txns, txn)
	}
	return h
}

// The greedy search fails on many of these histories, and the exhaustive one must not inherit its
// guesses.
func TestVersionOrderIsFoundAfterWrongGuesses(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 1))
		r := Check(overlapping(rng, 16+rng.IntN(16)), 100_000_000)
		require.Equal(t, StrictSerializable, r.Holds, "seed %d: %s", seed, r.Anomaly)
	}
}

func TestOnlyWeakerLevelsGetTheSpareBudget(t *testing.T) {
	h := overlapping(rand.New(rand.NewPCG(1, 1)), 24)
	key, value := int32(h.Keys), int32(h.Values) // A stale read of one more key.
	h.Keys, h.Values = h.Keys+1, h.Values+1
	h.Txns = append(h.Txns,
		Txn{Call: 1001, Return: 1002, End: Committed, Ops: []Op{{Key: key, Value: value}}},
		Txn{Call: 1003, Return: 1004, End: Committed, Ops: []Op{{Key: key, Read: true}}})
	for needed, holds := range map[Level]Level{
		Serializable: Serializable, StrictSerializable: ReadCommitted,
	} {
		r := CheckFor(h, 100_000_000, needed, func(int) int { return 1 })
		require.Equal(t, StrictSerializable, r.Fails)
		require.Equal(t, holds, r.Holds)
	}
}
