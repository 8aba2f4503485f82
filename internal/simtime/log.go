package simtime

import (
	"os"
	"slices"
	"sync"
	"time"
)

// file is a log, which outlives the process.
type file struct {
	// mu is shared by all incarnations, because the goroutines of a crashed one may still read.
	mu        sync.Mutex
	entries   [][]byte
	size      int64
	compacted int64 // size after the last compaction
	frames    uint64
}

func (f *file) add(entry []byte) {
	f.entries = append(f.entries, slices.Clone(entry))
	f.size += int64(len(entry))
}

// HasLog reports whether the disk of the process has a log with this name.
func (h *Host) HasLog(name string) bool {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	return h.w.disks[h.Name][name] != nil
}

// OpenLog calls each for every entry of a log, and returns the log. A crashed incarnation gets
// os.ErrClosed: its goroutines may still run, and must not create a log for the next one.
func (h *Host) OpenLog(name string, each func(entry []byte) error) (*Log, error) {
	h.w.mu.Lock()
	if h.dead.Load() {
		h.w.mu.Unlock()
		return nil, os.ErrClosed
	}
	disk := h.w.disks[h.Name]
	if disk == nil {
		disk = map[string]*file{}
		h.w.disks[h.Name] = disk
	}
	f := disk[name]
	if f == nil {
		f = &file{}
		disk[name] = f
	}
	h.w.mu.Unlock()
	f.mu.Lock()
	entries := f.entries
	f.mu.Unlock()
	for _, e := range entries {
		if err := each(e); err != nil {
			return nil, err
		}
	}
	l := &Log{host: h, file: f}
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.closed = h.dead.Load(); !l.closed {
		h.logs = append(h.logs, l)
	}
	return l, nil
}

// A Log is a log of whole entries, as one incarnation sees it. A sync is the event "sync PROCESS".
type Log struct {
	host *Host
	file *file

	// Guarded by file.mu.
	pending  [][]byte
	appended uint64
	synced   uint64
	syncing  uint64 // how many entries may survive a crash
	closed   bool
}

// Append buffers an entry in memory.
func (l *Log) Append(entry []byte) {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	l.pending = append(l.pending, slices.Clone(entry))
	l.appended++
}

// Sync makes all appended entries durable, and returns how many are, counted since OpenLog.
func (l *Log) Sync() (uint64, error) {
	half := l.host.Random(time.Millisecond) + 1
	l.file.mu.Lock()
	end := l.appended
	l.syncing = end
	l.file.mu.Unlock()
	time.Sleep(half)
	l.host.w.Event("sync " + l.host.Name)
	time.Sleep(half)
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	if l.closed {
		return 0, os.ErrClosed
	}
	l.save(end)
	return end, nil
}

func (l *Log) save(end uint64) {
	if l.synced < end {
		l.file.frames++
	}
	for ; l.synced < end; l.synced++ {
		l.file.add(l.pending[0])
		l.pending = l.pending[1:]
	}
}

// crash drops the unsynced entries. A sync in progress may or may not complete.
func (l *Log) crash() {
	saved := l.host.w.Draw(l.host.Name+" disk")%2 == 0
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	if !l.closed && saved {
		l.save(l.syncing)
	}
	l.closed = true
}

// Frames returns how many syncs wrote something, across all incarnations.
func (l *Log) Frames() uint64 {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	return l.file.frames
}

// Size returns how many bytes are durable.
func (l *Log) Size() int64 {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	return l.file.size
}

// Compacted returns the Size after the last compaction, in any incarnation.
func (l *Log) Compacted() int64 {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	return l.file.compacted
}

// Compact rewrites the log atomically: take receives each durable entry, and give writes those of
// the new log.
func (l *Log) Compact(take func(entry []byte) error, give func(write func(entry []byte))) error {
	time.Sleep(l.host.Random(time.Millisecond) + 1)
	l.host.w.Event("compact " + l.host.Name)
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	if l.closed {
		return os.ErrClosed
	}
	for _, e := range l.file.entries {
		if err := take(e); err != nil {
			return err
		}
	}
	l.file.entries, l.file.size = nil, 0
	give(l.file.add)
	l.file.compacted = l.file.size
	return nil
}

// Close closes the log, and drops the unsynced entries.
func (l *Log) Close() error {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	l.closed = true
	return nil
}
