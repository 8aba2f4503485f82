package simtime

import (
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

type anyFile interface {
	fs.ReadDirFile
	io.WriteSeeker
	io.ReaderAt
	io.WriterAt
	Truncate(size int64) error
	Sync() error
}

type anyFileSystem struct {
	open          func(name string, flag int) (anyFile, error)
	mkdir, remove func(name string) error
	rename        func(from, to string) error
}

// runFileScript makes random calls, and returns their results.
func runFileScript(seed uint64, s anyFileSystem) (results []string) {
	r := rand.New(rand.NewPCG(seed, 0))
	name := func() string { return []string{"a", "b", "d", "d", "d/a", "d/e", "d/e/a"}[r.IntN(7)] }
	var files []anyFile
	for i := range 60 {
		op, b, offset := r.IntN(15), slices.Repeat([]byte{byte('A' + i)}, 1+r.IntN(5)), r.Int64N(9)
		if len(files) == 0 {
			op %= 6
		}
		f := func() anyFile { return files[len(files)-1-r.IntN(min(len(files), 3))] }
		n, err, detail := 0, error(nil), ""
		switch op {
		case 0, 1, 2:
			flag := []int{os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_RDWR}[r.IntN(4)] | []int{
				0, os.O_CREATE, os.O_CREATE | os.O_EXCL, os.O_CREATE | os.O_TRUNC, os.O_CREATE | os.O_APPEND,
			}[r.IntN(5)]
			var opened anyFile
			if opened, err = s.open(name(), flag); err == nil {
				files = append(files, opened)
				defer opened.Close()
			}
		case 3:
			err = s.mkdir(name())
		case 4:
			err = s.remove(name())
		case 5:
			err = s.rename(name(), name())
		case 6, 7:
			n, err = f().Write(b)
		case 8:
			n, err = f().Read(b)
		case 9:
			n, err = f().ReadAt(b, offset)
		case 10:
			if n, err = f().WriteAt(b, offset); err != nil { // package os has an error of its own
				err = os.ErrInvalid
			}
		case 11:
			err = f().Truncate(offset)
		case 12:
			err = f().Close()
		case 14:
			file := f()
			if info, statErr := file.Stat(); statErr != nil || !info.IsDir() {
				offset, err = file.Seek(offset-3, r.IntN(3))
				detail = fmt.Sprint(offset)
			}
		case 13:
			var info fs.FileInfo
			if info, err = f().Stat(); err == nil && !info.IsDir() {
				detail = fmt.Sprint(info.Name(), info.Size())
			}
		}
		results = append(results, fmt.Sprintf("%d %q %s %s", op, b[:n], detail, errorClass(err)))
	}
	return results
}

// TestFileSystemMatchesLinux runs the same random calls on real files and on simulated ones.
func TestFileSystemMatchesLinux(t *testing.T) {
	for seed := range uint64(*scripts) {
		dir := t.TempDir() + "/"
		want := runFileScript(seed, anyFileSystem{
			open: func(name string, flag int) (anyFile, error) {
				return os.OpenFile(dir+name, flag, 0o666)
			},
			mkdir:  func(name string) error { return os.Mkdir(dir+name, 0o777) },
			remove: func(name string) error { return os.Remove(dir + name) },
			rename: func(from, to string) error { return os.Rename(dir+from, dir+to) },
		})
		simulate(t, seed, nil, func(t *testing.T, w *World) {
			h := idle(w, "a")
			require.Equal(t, want, runFileScript(seed, anyFileSystem{
				open:  func(name string, flag int) (anyFile, error) { return h.OpenFile(name, flag) },
				mkdir: h.Mkdir, remove: h.Remove, rename: h.Rename,
			}), "seed %d", seed)
		})
	}
}
