package process

import "sync"

// MemoryLog is a log in memory, for processes that a program crashes and restarts internally. An
// appended entry is durable at once.
type MemoryLog struct {
	mu        sync.Mutex
	entries   [][]byte
	size      int64
	compacted int64  // size after the last compaction
	appended  uint64 // since it was opened
}

// Open calls each for every entry, and returns the log.
func (l *MemoryLog) Open(each func(entry []byte) error) (Log, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if err := each(e); err != nil {
			return nil, err
		}
	}
	l.appended = 0
	return l, nil
}

// Append keeps a copy of an entry.
func (l *MemoryLog) Append(entry []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keep(entry)
	l.appended++
}

func (l *MemoryLog) keep(entry []byte) {
	l.entries = append(l.entries, append([]byte(nil), entry...))
	l.size += int64(len(entry))
}

// Sync returns the number of entries appended since Open.
func (l *MemoryLog) Sync() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.appended, nil
}

// Size returns the total size of the entries, in bytes.
func (l *MemoryLog) Size() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size
}

// Compacted returns the size after the last compaction.
func (l *MemoryLog) Compacted() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.compacted
}

// Compact rewrites the log: take receives each entry, and give writes equivalent entries.
func (l *MemoryLog) Compact(
	take func(entry []byte) error, give func(write func(entry []byte)),
) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { l.compacted = l.size }()
	for _, e := range l.entries {
		if err := take(e); err != nil {
			return err
		}
	}
	l.entries, l.size = nil, 0
	give(l.keep)
	return nil
}

// Close does nothing.
func (l *MemoryLog) Close() error { return nil }
