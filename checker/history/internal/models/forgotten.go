package models

import (
	"math/rand/v2"

	"paxoscommit/checker/history/internal/search"
)

// forgottenValues is a Bloom filter of the values of pruned operations, of about 10 MB at most.
// Without it, a late reply with such a value would pass as a version or an acknowledgment (mutant
// history-pruning-forgets-values). A false positive can only turn Ok into Unknown.
type forgottenValues map[uint32]uint64

// filterBits returns the word of a value in forgottenValues, and its bits there. Only a number
// belongs to its key. Otherwise each key would add a chance to mistake "OK" for a value.
func (s *names) filterBits(c search.Content) (word uint32, bits uint64) {
	if text := s.words[c.Value]; text != "" {
		c.Cell = 0
		if text[0] != '"' { // Unlike a string, it gets another number once it is forgotten.
			c.Value = search.Text(text)
		}
	}
	var random rand.PCG
	random.Seed(uint64(c.Value), uint64(c.Cell))
	hash := random.Uint64()
	for range 7 {
		bits |= 1 << (hash % 64)
		hash /= 64
	}
	return uint32(hash % (1 << 18)), bits
}

// notePruned records the values of an operation that is dropped.
func (l *Loader) notePruned(o *search.Operation) {
	for _, in := range o.Program {
		word, bits := l.filterBits(in.Content())
		l.forgotten[word] |= bits
	}
}

// mayBePruned reports whether a dropped operation may have had a value.
func (l *Loader) mayBePruned(c search.Content) bool {
	word, bits := l.filterBits(c)
	return l.forgotten[word]&bits == bits
}
