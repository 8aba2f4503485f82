package mc

import (
	"encoding/binary"
	"math/bits"
)

// exactBytes is the longest key that is stored without loss.
const exactBytes = 15

// A fingerprint represents a key. hi is never zero. lo is always zero if the model's keys are
// words.
type fingerprint struct{ hi, lo uint64 }

// Odd constants from the fractional parts of the square roots of 2, 3, 5 and 7.
const (
	k1 = 0x6a09e667f3bcc909
	k2 = 0xbb67ae8584caa73b
	k3 = 0x3c6ef372fe94f82b
	k4 = 0xa54ff53a5f1d36f1
)

// wordFingerprint is injective on all words except the maximum.
func wordFingerprint(key uint64) fingerprint {
	x := (key + 1) * k1
	return fingerprint{hi: (x ^ x>>32) * k3}
}

// newFingerprint is injective on keys of up to exactBytes, and hashes longer ones.
func newFingerprint(key []byte) (f fingerprint, exact bool) {
	n := len(key)
	if n > exactBytes {
		return hash(key), false
	}
	if cap(key) < 16 {
		key = append(make([]byte, 0, 16), key...)
	}
	words := key[:16] // bytes beyond the key are arbitrary
	f.lo, f.hi = binary.LittleEndian.Uint64(words), binary.LittleEndian.Uint64(words[8:])
	if n < 8 {
		f.lo &= 1<<(8*n) - 1
		f.hi = 0
	} else {
		f.hi &= 1<<(8*(n-8)) - 1
	}
	f.hi |= uint64(n+1) << 56 // encodes the length, and makes hi nonzero
	return f.scatter(), true
}

// scatter is a bijection on fingerprints with nonzero hi. It applies permute until hi is nonzero
// again (cycle walking).
func (f fingerprint) scatter() fingerprint {
	for f = f.permute(); f.hi == 0; {
		f = f.permute()
	}
	return f
}

// permute is a three-round Feistel network: a bijection that maps zero to zero.
func (f fingerprint) permute() fingerprint {
	f.hi ^= fold(f.lo, k1)
	f.lo ^= fold(f.hi, k2)
	f.hi ^= fold(f.lo, k3)
	return f
}

func fold(x, k uint64) uint64 {
	hi, lo := bits.Mul64(x, k)
	return hi ^ lo
}

// hash runs two lanes with different multipliers over the words of the key. A lane step is
// injective in both the lane and the word, so keys that differ in a single word never collide.
func hash(key []byte) fingerprint {
	a, b := uint64(len(key))^k2, uint64(len(key))^k4
	for ; len(key) >= 8; key = key[8:] {
		x := binary.LittleEndian.Uint64(key)
		a, b = lane(a, x, k1), lane(b, x, k3)
	}
	var tail [8]byte
	copy(tail[:], key)
	x := binary.LittleEndian.Uint64(tail[:])
	f := fingerprint{lane(a, x, k1), lane(b, x, k3)}.permute()
	f.hi = max(f.hi, 1)
	return f
}

func lane(a, x, k uint64) uint64 {
	a = (a ^ x) * k
	return a ^ a>>32
}
