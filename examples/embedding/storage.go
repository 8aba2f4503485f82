package main

import "slices"

// storage is a node's log. A real one is a file with a length and a checksum for each entry.
type storage struct {
	entries [][]byte
	durable int // how many entries survive a crash
}

// append copies the entry, because the caller reuses its memory.
func (s *storage) append(entry []byte) { s.entries = append(s.entries, slices.Clone(entry)) }

// sync stands for fsync.
func (s *storage) sync() { s.durable = len(s.entries) }

// crash loses what was not synced.
func (s *storage) crash() { s.entries = s.entries[:s.durable] }
