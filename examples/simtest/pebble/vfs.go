// Package pebblefs runs Pebble, the storage engine of CockroachDB, on the file system of simtest.
package pebblefs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"paxoscommit/simtest"
)

// New returns the value for pebble.Options.FS.
func New(h *simtest.Host) vfs.FS { return disk{h.FS()} }

type disk struct{ *simtest.FS }

func (d disk) open(name string, flag int) (vfs.File, error) {
	f, err := d.OpenFile(name, flag, 0o666)
	if err != nil {
		return nil, err
	}
	return file{f}, nil
}

func (d disk) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	if err := d.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return d.open(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (d disk) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	return d.open(name, os.O_RDONLY)
}

func (d disk) OpenReadWrite(
	name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption,
) (vfs.File, error) {
	return d.open(name, os.O_RDWR|os.O_CREATE)
}

func (d disk) OpenDir(name string) (vfs.File, error) { return d.open(name, os.O_RDONLY) }

func (d disk) ReuseForWrite(oldName, newName string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	if err := d.Rename(oldName, newName); err != nil {
		return nil, err
	}
	return d.open(newName, os.O_RDWR)
}

func (d disk) RemoveAll(name string) error {
	children, _ := d.List(name) // a file has none
	for _, child := range children {
		if err := d.RemoveAll(path.Join(name, child)); err != nil {
			return err
		}
	}
	if err := d.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d disk) MkdirAll(name string, mode os.FileMode) error {
	if parent := path.Dir(name); parent != name {
		if err := d.MkdirAll(parent, mode); err != nil {
			return err
		}
	}
	if err := d.Mkdir(name, mode); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (d disk) List(dir string) (names []string, err error) {
	entries, err := fs.ReadDir(d.FS, dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d disk) Stat(name string) (vfs.FileInfo, error) { return wrap(fs.Stat(d.FS, name)) }

// Lock only creates the file: a host has one process.
func (d disk) Lock(name string) (io.Closer, error) { return d.open(name, os.O_RDWR|os.O_CREATE) }

// Link fails, so Pebble copies.
func (disk) Link(_, _ string) error { return errors.ErrUnsupported }

func (disk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, vfs.ErrUnsupported
}

func (disk) PathBase(name string) string     { return path.Base(name) }
func (disk) PathDir(name string) string      { return path.Dir(name) }
func (disk) PathJoin(parts ...string) string { return path.Join(parts...) }
func (disk) Unwrap() vfs.FS                  { return nil }

type file struct{ *simtest.File }

func (f file) Stat() (vfs.FileInfo, error) { return wrap(f.File.Stat()) }
func (f file) SyncData() error             { return f.Sync() }
func (file) SyncTo(int64) (bool, error)    { return false, nil } // it promises no durability
func (file) Preallocate(_, _ int64) error  { return nil }
func (file) Prefetch(_, _ int64) error     { return nil }
func (file) Fd() uintptr                   { return vfs.InvalidFd }

type info struct{ fs.FileInfo }

func (info) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }

func wrap(i fs.FileInfo, err error) (vfs.FileInfo, error) {
	if err != nil {
		return nil, err
	}
	return info{i}, nil
}
