package mc

import "math/bits"

const (
	shardBits = 6
	shards    = 1 << shardBits

	minSlots   = 48 // initial size of the smallest shard
	slackSlots = 16 // overflow slots after the last home slot; grows if needed
)

// A shard is an ordered hash table (Amble and Knuth): open addressing, with each cluster sorted in
// descending order. An unsuccessful search stops at the first smaller entry, so it stays fast at a
// load factor of 80%. A greater fingerprint has a lower home slot, so the whole table is sorted and
// resizing takes one pass. Concurrent reads are safe while no goroutine writes.
type shard struct {
	his   []uint64 // hi of each slot; zero means free, and the last slot is always free
	los   []uint64 // lo; nil if keys are words
	homes uint64   // number of home slots; the rest is slack
	n     uint64
}

// shardOf returns the index of the shard that holds f.
func (f fingerprint) shardOf() uint64 { return f.hi >> (64 - shardBits) }

func (s *shard) home(f fingerprint) uint64 {
	h, _ := bits.Mul64(^f.hi<<shardBits, s.homes)
	return h
}

// find returns the slot of f, or the one where it belongs.
func (s *shard) find(f fingerprint) (slot uint64, ok bool) {
	i := s.home(f)
	for s.his[i] > f.hi {
		i++
	}
	if s.los == nil {
		return i, s.his[i] == f.hi
	}
	for s.his[i] == f.hi && s.los[i] > f.lo {
		i++
	}
	return i, s.his[i] == f.hi && s.los[i] == f.lo
}

// touch prefetches the home slot of f, so that a batch of lookups overlaps its cache misses.
func (s *shard) touch(f fingerprint) uint64 {
	i := s.home(f)
	if s.los == nil {
		return s.his[i]
	}
	return s.his[i] + s.los[i]
}

// insert adds f and reports whether it was new.
func (s *shard) insert(f fingerprint) bool {
	i, ok := s.find(f)
	if ok {
		return false
	}
	if s.n >= s.homes/5*4 {
		s.resize(s.homes/2*3, s.slack())
		i, _ = s.find(f)
	}
	for !s.place(i, f) {
		s.resize(s.homes, 2*s.slack())
		i, _ = s.find(f)
	}
	return true
}

// place puts f in slot i and shifts the rest of the cluster by one. It returns false if the cluster
// would reach the end of the table.
func (s *shard) place(i uint64, f fingerprint) bool {
	end := i
	for s.his[end] != 0 {
		end++
	}
	if end == uint64(len(s.his))-1 {
		return false
	}
	copy(s.his[i+1:end+1], s.his[i:end])
	s.his[i] = f.hi
	if s.los != nil {
		copy(s.los[i+1:end+1], s.los[i:end])
		s.los[i] = f.lo
	}
	s.n++
	return true
}

func (s *shard) slack() uint64 { return uint64(len(s.his)) - s.homes }

// resize moves to a table with at least as many home slots and as much slack. Everything fits,
// because adding home slots only increases the distance between an entry's home slot and the end of
// the table.
func (s *shard) resize(homes, slack uint64) {
	t := newShard(homes, slack, s.los == nil)
	next := uint64(0)
	for i, hi := range s.his { // they are sorted, and so are their homes
		if hi == 0 {
			continue
		}
		next = max(next, t.home(fingerprint{hi: hi}))
		t.his[next] = hi
		if s.los != nil {
			t.los[next] = s.los[i]
		}
		next++
	}
	t.n = s.n
	*s = t
}

func newShard(homes, slack uint64, words bool) shard {
	s := shard{his: make([]uint64, homes+slack), homes: homes}
	if !words {
		s.los = make([]uint64, homes+slack)
	}
	return s
}

// A set holds the fingerprints of all visited states.
type set struct{ shards [shards]shard }

// newSet returns an empty set. words means that lo is zero in all fingerprints.
func newSet(words bool) *set {
	t := new(set)
	for i := range t.shards { // staggered sizes, so that the shards do not all grow at once
		t.shards[i] = newShard(minSlots+uint64(i)*minSlots/2/shards, slackSlots, words)
	}
	return t
}

// has reports whether f is in the set, without modifying it.
func (t *set) has(f fingerprint) bool {
	_, ok := t.shards[f.shardOf()].find(f)
	return ok
}

func (t *set) bytes() uint64 {
	n := 0
	for i := range t.shards {
		n += len(t.shards[i].his) + len(t.shards[i].los)
	}
	return 8 * uint64(n)
}
