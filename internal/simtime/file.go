package simtime

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// MaxFileSize is the largest file. Files are in memory.
const MaxFileSize = 1 << 28

// diskCall runs a file system call, after the event "disk PROCESS". So every call is a crash point.
func (h *Host) diskCall(op, name string, call func() error) error {
	if !h.dead.Load() && !slices.Contains([]string{"read", "seek", "stat", "close"}, op) {
		h.w.trace(h.Name, "disk: %s %s", op, name)
	}
	h.event("disk " + h.Name)
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	err := fs.ErrClosed
	if !h.dead.Load() || !h.failsDiskCall() {
		err = call()
	}
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// lookup returns the slot of a path, and the inode in it or nil. The root has the zero slot.
func (s *fileSystem) lookup(name string) (at slot, n *inode, err error) {
	if name == "" {
		return at, nil, syscall.ENOENT
	}
	n = s.root
	for part := range strings.FieldsFuncSeq(clean(name), func(r rune) bool { return r == '/' }) {
		switch {
		case n == nil:
			return at, nil, syscall.ENOENT
		case !n.isDir():
			return at, nil, syscall.ENOTDIR
		}
		at, n = slot{n, part}, n.entries[part]
	}
	return at, n, nil
}

func clean(name string) string { return path.Clean("/" + name) }

// OpenFile is like os.OpenFile. The working directory is the root.
func (h *Host) OpenFile(name string, flag int) (f *File, err error) {
	err = h.diskCall("open", name, func() error {
		at, n, err := h.fs.lookup(name)
		switch {
		case err != nil:
			return err
		case n == nil && flag&os.O_CREATE == 0:
			return syscall.ENOENT
		case n == nil:
			n = &inode{modified: time.Now()}
			h.fs.change(dirChange{node: n, to: at})
		case flag&os.O_CREATE != 0 && flag&os.O_EXCL != 0:
			return syscall.EEXIST
		case n.isDir() && flag&(os.O_WRONLY|os.O_RDWR|os.O_CREATE|os.O_TRUNC) != 0:
			return syscall.EISDIR
		case flag&os.O_TRUNC != 0:
			n.change(fileChange{})
		}
		f = &File{host: h, name: name, node: n, flag: flag}
		return nil
	})
	return f, err
}

// OpenLogFile opens a file outside the directory tree, for appending. Its name is durable
// immediately, and a write of up to 512 bytes does not tear.
func (h *Host) OpenLogFile(name string) (f *File, content []byte) {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	logs := h.fs.logs
	if logs.entries[name] == nil {
		logs.entries[name] = &inode{atomicSize: 512}
		logs.durableEntries[name] = logs.entries[name]
	}
	f = &File{host: h, name: name, node: logs.entries[name], flag: os.O_RDWR | os.O_APPEND}
	return f, slices.Clone(f.node.data)
}

// Mkdir is like os.Mkdir.
func (h *Host) Mkdir(name string) error {
	return h.diskCall("mkdir", name, func() error {
		at, n, err := h.fs.lookup(name)
		switch {
		case err != nil:
			return err
		case n != nil:
			return syscall.EEXIST
		}
		h.fs.change(dirChange{node: newDirectory(), to: at})
		return nil
	})
}

// Remove is like os.Remove.
func (h *Host) Remove(name string) error {
	return h.diskCall("remove", name, func() error {
		at, n, err := h.fs.lookup(name)
		switch {
		case err != nil:
			return err
		case n == nil:
			return syscall.ENOENT
		case n == h.fs.root:
			return syscall.EBUSY
		case len(n.entries) > 0:
			return syscall.ENOTEMPTY
		}
		h.fs.change(dirChange{node: n, from: at})
		return nil
	})
}

// Rename is like os.Rename.
func (h *Host) Rename(oldName, newName string) error {
	return h.diskCall("rename", oldName+" "+newName, func() error {
		from, n, fromErr := h.fs.lookup(oldName)
		to, replaced, toErr := h.fs.lookup(newName)
		switch {
		case fromErr != nil:
			return fromErr
		case toErr != nil:
			return toErr
		case n == nil:
			return syscall.ENOENT
		case replaced != nil && replaced.isDir():
			return syscall.EEXIST
		case n == replaced:
			return nil
		case n == h.fs.root, strings.HasPrefix(clean(newName), clean(oldName)+"/"):
			return syscall.EINVAL
		case replaced != nil && n.isDir():
			return syscall.ENOTDIR
		}
		h.fs.change(dirChange{node: n, replaced: replaced, from: from, to: to})
		return nil
	})
}

// File is an open file or directory. Its methods are like those of an *os.File, which
// TestFileSystemMatchesLinux checks.
type File struct {
	host *Host
	name string
	node *inode
	flag int

	// These are guarded by the mutex of the file system.
	offset   int64
	lastName string // the last name that ReadDir returned
	closed   bool
}

func (f *File) call(op string, call func() error) error {
	return f.host.diskCall(op, f.name, func() error {
		if f.closed {
			return fs.ErrClosed
		}
		return call()
	})
}

func (f *File) isWritable() bool { return f.flag&(os.O_WRONLY|os.O_RDWR) != 0 }

func (f *File) read(b []byte, offset int64) (int, error) {
	switch {
	case offset < 0:
		return 0, syscall.EINVAL
	case len(b) == 0:
		return 0, nil
	case f.flag&os.O_WRONLY != 0:
		return 0, syscall.EBADF
	case f.node.isDir():
		return 0, syscall.EISDIR
	case offset >= int64(len(f.node.data)):
		return 0, io.EOF
	}
	return copy(b, f.node.data[offset:]), nil
}

func (f *File) Read(b []byte) (n int, err error) {
	err = f.call("read", func() (err error) {
		n, err = f.read(b, f.offset)
		f.offset += int64(n)
		return err
	})
	return n, err
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(b []byte, offset int64) (n int, err error) {
	err = f.call("read", func() (err error) {
		if n, err = f.read(b, offset); err == nil && n < len(b) {
			return io.EOF
		}
		return err
	})
	return n, err
}

// write runs a call that writes b. With O_SYNC a sync follows.
func (f *File) write(b []byte, position func() (int64, error), advance bool) (int, error) {
	err := f.call("write", func() error {
		offset, err := position()
		switch {
		case err != nil:
			return err
		case !f.isWritable():
			return syscall.EBADF
		case len(b) == 0:
			return nil
		case offset > MaxFileSize-int64(len(b)):
			return syscall.EFBIG
		}
		f.node.change(fileChange{int(offset), slices.Clone(b)})
		if advance {
			f.offset = offset + int64(len(b))
		}
		return nil
	})
	if err == nil && f.flag&os.O_SYNC != 0 {
		err = f.Sync()
	}
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

func (f *File) Write(b []byte) (int, error) {
	return f.write(b, func() (int64, error) {
		if f.flag&os.O_APPEND != 0 {
			return int64(len(f.node.data)), nil
		}
		return f.offset, nil
	}, true)
}

// WriteAt implements io.WriterAt.
func (f *File) WriteAt(b []byte, offset int64) (int, error) {
	return f.write(b, func() (int64, error) {
		if offset < 0 || f.flag&os.O_APPEND != 0 {
			return 0, syscall.EINVAL
		}
		return offset, nil
	}, false)
}

// Seek implements io.Seeker, for files.
func (f *File) Seek(offset int64, whence int) (position int64, err error) {
	err = f.call("seek", func() error {
		origins := []int64{0, f.offset, int64(len(f.node.data))}
		if whence < 0 || whence >= len(origins) || origins[whence]+offset < 0 {
			return syscall.EINVAL
		}
		f.offset = origins[whence] + offset
		position = f.offset
		return nil
	})
	return position, err
}

// Truncate changes the size of the file.
func (f *File) Truncate(size int64) error {
	return f.call("truncate", func() error {
		switch {
		case size < 0, !f.isWritable():
			return syscall.EINVAL
		case size > MaxFileSize:
			return syscall.EFBIG
		}
		f.node.change(fileChange{offset: int(size)})
		return nil
	})
}

// Sync makes the data of a file or the entries of a directory durable, after the event "sync
// PROCESS".
func (f *File) Sync() error {
	h := f.host
	if h.w.SlowSync {
		time.Sleep(1 + h.Random(2*time.Millisecond))
	}
	h.event("sync " + h.Name)
	return f.call("sync", func() error {
		if f.node.isDir() {
			h.fs.syncDir(f.node)
		} else {
			f.node.syncData()
		}
		return nil
	})
}

// Close does not sync.
func (f *File) Close() error {
	return f.call("close", func() error {
		f.closed = true
		return nil
	})
}

// Stat describes the file.
func (f *File) Stat() (info fs.FileInfo, err error) {
	err = f.call("stat", func() error {
		info = f.node.info(path.Base(f.name))
		return nil
	})
	return info, err
}

// ReadDir implements fs.ReadDirFile. Entries come sorted by name.
func (f *File) ReadDir(n int) (entries []fs.DirEntry, err error) {
	err = f.call("readdir", func() error {
		if !f.node.isDir() {
			return syscall.ENOTDIR
		}
		for _, name := range slices.Sorted(maps.Keys(f.node.entries)) {
			if name > f.lastName && (n <= 0 || len(entries) < n) {
				entries = append(entries, fs.FileInfoToDirEntry(f.node.entries[name].info(name)))
				f.lastName = name
			}
		}
		if n > 0 && len(entries) == 0 {
			return io.EOF
		}
		return nil
	})
	return entries, err
}

type fileInfo struct {
	name     string
	size     int64
	mode     fs.FileMode
	modified time.Time
}

func (n *inode) info(name string) fileInfo {
	if n.isDir() {
		return fileInfo{name, 0, fs.ModeDir | 0o777, n.modified}
	}
	return fileInfo{name, int64(len(n.data)), 0o666, n.modified}
}

func (i fileInfo) Name() string       { return i.name }
func (i fileInfo) Size() int64        { return i.size }
func (i fileInfo) Mode() fs.FileMode  { return i.mode }
func (i fileInfo) ModTime() time.Time { return i.modified }
func (i fileInfo) IsDir() bool        { return i.mode.IsDir() }
func (fileInfo) Sys() any             { return nil }
