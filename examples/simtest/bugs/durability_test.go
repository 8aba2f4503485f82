package bugs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"paxoscommit/simtest"
)

// storage opens a disk. It returns the values written so far, and a function that saves one more.
type storage func(disk *simtest.FS) (values []byte, save func(value string) error, err error)

// register is a server with one durable value.
func register(w *simtest.World, open storage) {
	w.Process("server", func(ctx context.Context, h *simtest.Host) error {
		saved, save, err := open(h.FS())
		if err != nil {
			return err
		}
		values := strings.Fields("0 " + string(saved))
		value := values[len(values)-1]
		return serve(ctx, h, func(words []string) string {
			if words[0] == "write" {
				if save(words[1]) != nil {
					return ""
				}
				value = words[1]
			}
			return value
		})
	})
	registerClients(w, "server")
}

func syncDir(disk *simtest.FS) error {
	dir, err := disk.OpenFile(".", os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// openLines opens a write-ahead log of lines, and cuts off a torn one.
func openLines(disk *simtest.FS, name string) (f *simtest.File, lines []byte, err error) {
	if f, err = disk.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o666); err != nil {
		return nil, nil, err
	}
	lines, err = io.ReadAll(f)
	lines = lines[:bytes.LastIndexByte(lines, '\n')+1]
	return f, lines, errors.Join(err, f.Truncate(int64(len(lines))), f.Sync(), syncDir(disk))
}

// ackBeforeFsync acknowledges a write 5 ms before it is synced.
func ackBeforeFsync(w *simtest.World, fixed bool) {
	register(w, func(disk *simtest.FS) ([]byte, func(string) error, error) {
		wal, lines, err := openLines(disk, "wal")
		return lines, func(value string) error {
			if _, err := fmt.Fprintln(wal, value); err != nil || fixed {
				return errors.Join(err, wal.Sync())
			}
			time.AfterFunc(5*time.Millisecond, func() { wal.Sync() })
			return nil
		}, err
	})
}

// renameWithoutDirSync replaces its file atomically, but does not make the new name durable.
func renameWithoutDirSync(w *simtest.World, fixed bool) {
	register(w, func(disk *simtest.FS) ([]byte, func(string) error, error) {
		saved, err := fs.ReadFile(disk, "value")
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return saved, func(value string) error {
			f, err := disk.OpenFile("tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
			if err != nil {
				return err
			}
			_, err = io.WriteString(f, value)
			err = errors.Join(err, f.Sync(), f.Close(), disk.Rename("tmp", "value"))
			if err != nil || !fixed {
				return err
			}
			return syncDir(disk)
		}, err
	})
}
