package fuzz

import "math/bits"

// wyrand gives the random numbers of a run. A run draws some hundreds, and source takes a fifth of
// the time of rand.PCG.
type wyrand uint64

// seed begins the numbers of run i.
func (s *wyrand) seed(seed, i uint64) { *s = wyrand(digest(i, seed)) }

// Uint64 returns the next number, as the generator wyrand does: it adds an odd number to the state,
// multiplies the state by itself with some bits flipped, and folds the product.
func (s *wyrand) Uint64() uint64 {
	*s += 0xa0761d6478bd642f
	hi, lo := bits.Mul64(uint64(*s), uint64(*s)^0xe7037ed1a0b428db)
	return hi ^ lo
}
