package fuzz

import "paxoscommit/harness"

// SizeCounts holds a histogram for each dimension of a run, such as its number of acceptors.
//
// Not for users: only this module needs it.
type SizeCounts [len(dimensions)][maxCounted + 1]uint64

// maxCounted is the last bucket of a histogram, which also counts all larger sizes.
const maxCounted = 64

// Participants are those of the run's widest transaction, and writers those of its widest transfer.
var dimensions = [...]string{
	"rms", "acceptors", "leaders", "replicas", "clients", "transactions", "participants", "writers",
}

// runSize is the size of a run in each dimension.
type runSize [len(dimensions)]int

func sizeOf(c *harness.Config) runSize {
	participants, writers := 0, 0
	for i := range c.Txns {
		t := &c.Txns[i]
		participants = max(participants, t.Members.Len())
		if t.Work.From != 0 {
			writers = max(writers, t.Must().Len())
		}
	}
	l := &c.Layout
	return runSize{
		l.RMs, l.Acceptors, l.Leaders, l.Replicas, c.Clients(), len(c.Txns), participants, writers,
	}
}

// All iterates over the dimensions. runs[n] is the number of runs of size n. The last element also
// counts all larger sizes.
func (s *SizeCounts) All(yield func(dimension string, runs []uint64) bool) {
	for d, name := range dimensions {
		if !yield(name, s[d][:]) {
			return
		}
	}
}

func (s *SizeCounts) count(size *runSize) {
	for d, n := range size {
		s[d][min(n, maxCounted)]++
	}
}

func (s *SizeCounts) add(other *SizeCounts) {
	for d := range s {
		for n := range s[d] {
			s[d][n] += other[d][n]
		}
	}
}
