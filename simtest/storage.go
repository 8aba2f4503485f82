package simtest

import (
	"io"
	"io/fs"
	"os"

	"paxoscommit/internal/simtime"
)

// An FS is the simulated file system of a host. Every call is a crash point. A crash keeps all
// synced data. Of the unsynced changes, it keeps:
//
//   - a random prefix of each file's writes, the last of which may be torn at any byte;
//   - a random subset of the creations, renames and removals. To make these durable, open their
//     directory and sync it. Syncing a file does not sync its name.
//
// Its methods behave like the functions of the same name in package os on Linux. Paths use slashes,
// and the working directory is the root. fs.ReadFile, fs.ReadDir and fs.Stat work, even with paths
// that fs.ValidPath rejects. There are no permissions, links or locks. Files are in memory, and
// limited to 256 MiB each.
type FS struct{ sim *simtime.Host }

// FS returns the file system of the host. It is separate from Dir and from the logs.
func (h *Host) FS() *FS { return &FS{h.sim} }

// Open opens a file or directory for reading. The result is a *File.
func (s *FS) Open(name string) (fs.File, error) {
	f, err := s.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// OpenFile is like os.OpenFile. It ignores the mode.
func (s *FS) OpenFile(name string, flag int, _ fs.FileMode) (*File, error) {
	f, err := s.sim.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return &File{f}, nil
}

// Mkdir is like os.Mkdir. It ignores the mode.
func (s *FS) Mkdir(name string, _ fs.FileMode) error { return s.sim.Mkdir(name) }

// Rename is like os.Rename. It is atomic, even across a crash.
func (s *FS) Rename(oldName, newName string) error { return s.sim.Rename(oldName, newName) }

// Remove is like os.Remove.
func (s *FS) Remove(name string) error { return s.sim.Remove(name) }

// A File is an open file or directory of an FS. It is safe for concurrent use.
type File struct{ sim *simtime.File }

// Read implements io.Reader.
func (f *File) Read(b []byte) (int, error) { return f.sim.Read(b) }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(b []byte, offset int64) (int, error) { return f.sim.ReadAt(b, offset) }

// Write implements io.Writer.
func (f *File) Write(b []byte) (int, error) { return f.sim.Write(b) }

// WriteAt implements io.WriterAt.
func (f *File) WriteAt(b []byte, offset int64) (int, error) { return f.sim.WriteAt(b, offset) }

// Seek implements io.Seeker.
func (f *File) Seek(offset int64, whence int) (int64, error) { return f.sim.Seek(offset, whence) }

// Truncate changes the size of the file.
func (f *File) Truncate(size int64) error { return f.sim.Truncate(size) }

// Sync is fsync: it makes the data of a file, or the entries of a directory, durable. It takes no
// virtual time, so a program may hold a mutex during the call. With the overlay it takes up to 2
// ms.
func (f *File) Sync() error { return f.sim.Sync() }

// Stat describes the file.
func (f *File) Stat() (fs.FileInfo, error) { return f.sim.Stat() }

// ReadDir implements fs.ReadDirFile.
func (f *File) ReadDir(n int) ([]fs.DirEntry, error) { return f.sim.ReadDir(n) }

// Close closes the file. It does not sync.
func (f *File) Close() error { return f.sim.Close() }

// Log opens an append-only log on the disk of the host. After a crash it has all synced data, and a
// random prefix of the later writes.
func (h *Host) Log(name string) *Log {
	file, content := h.sim.OpenLogFile(name)
	return &Log{file, content}
}

// A Log is a file that a process appends to, and reads after a crash. It cannot be truncated. A
// program that repairs a torn record by truncation needs an FS.
type Log struct {
	sim    *simtime.File
	unread []byte
}

// Read reads, from the start, the contents that the log had when it was opened.
func (l *Log) Read(b []byte) (int, error) {
	n := copy(b, l.unread)
	l.unread = l.unread[n:]
	if n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write appends to the log. Until the next Sync, a crash can tear the log between two writes, and
// inside a write of more than 512 bytes.
func (l *Log) Write(b []byte) (int, error) { return l.sim.Write(b) }

// Sync makes all writes durable. It takes as long as [File.Sync].
func (l *Log) Sync() error { return l.sim.Sync() }
