package fuzz

import (
	"math/bits"
	"math/rand/v2"
)

// wyrand is the random source of a run. A run draws a few hundred numbers, and wyrand takes a fifth
// of the time of rand.PCG.
type wyrand uint64

// seed starts the sequence of run i.
func (s *wyrand) seed(seed, i uint64) { *s = wyrand(digest(i, seed)) }

// Uint64 returns the next number. It adds an odd constant to the state, multiplies the state by a
// masked copy of itself, and folds the 128-bit product.
func (s *wyrand) Uint64() uint64 {
	*s += 0xa0761d6478bd642f
	hi, lo := bits.Mul64(uint64(*s), uint64(*s)^0xe7037ed1a0b428db)
	return hi ^ lo
}

// percent is the probability of an event, from 0 to 100.
type percent int

func (p percent) occurs(rng *rand.Rand) bool { return rng.IntN(100) < int(p) }

// oneOf returns a random one of the choices.
func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }
