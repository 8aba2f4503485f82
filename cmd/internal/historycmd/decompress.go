package historycmd

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strings"

	"paxoscommit/cmd/internal/output"
)

// formats are the supported compression formats, by magic number. Package history reads gzip
// itself. An external program handles each format that the standard library lacks.
var formats = []struct{ magic, name, program string }{
	{"\x28\xb5\x2f\xfd", "zstd", "zstd"},
	{"\xfd7zXZ\x00", "xz", "xz"},
	{"BZh", "bzip2", ""},
	{"PK\x03\x04", "zip", ""},
}

// openHistory opens and decompresses a history. For a regular file the result is also an io.Seeker
// that can rewind. A pipe can be read only once.
func openHistory(file string, stdin io.Reader) (io.ReadCloser, error) {
	compressed, err := output.OpenInput(file, stdin)
	if err != nil {
		return nil, err
	}
	u, err := decompress(compressed)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", file, err), u.Close())
	}
	if f, ok := compressed.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return &rewindable{u, file}, nil
		}
	}
	return u, nil
}

// A rewindable is a regular file that can be reopened.
type rewindable struct {
	*decompressor
	name string
}

// Seek supports only rewinding to the start.
func (r *rewindable) Seek(offset int64, whence int) (int64, error) {
	switch {
	case offset != 0 || whence == io.SeekEnd:
		return 0, errors.ErrUnsupported
	case whence == io.SeekCurrent:
		return 0, nil // Package history asks for the start offset.
	}
	in, err := openHistory(r.name, nil)
	if err != nil {
		return 0, err
	}
	err = r.Close()
	r.decompressor = in.(*rewindable).decompressor
	return 0, err
}

// Seek forwards to the underlying reader, if that is an io.Seeker.
func (r *progressReader) Seek(offset int64, whence int) (int64, error) {
	if in, ok := r.Reader.(io.Seeker); ok {
		return in.Seek(offset, whence)
	}
	return 0, errors.ErrUnsupported
}

// A decompressor reads the decompressed contents of a file.
type decompressor struct {
	io.Reader
	close []func() error
}

// Close releases the file, and any process or temporary file.
func (u *decompressor) Close() error {
	var errs []error
	for _, end := range u.close {
		errs = append(errs, end())
	}
	return errors.Join(errs...)
}

func decompress(compressed io.ReadCloser) (*decompressor, error) {
	in := bufio.NewReader(compressed)
	magic, _ := in.Peek(6)
	u := &decompressor{Reader: in, close: []func() error{compressed.Close}}
	for _, p := range formats {
		switch {
		case !strings.HasPrefix(string(magic), p.magic): // not this format
		case p.program != "":
			return u, u.run(p.program)
		case p.name == "zip":
			return u, u.unzip()
		default:
			u.Reader = bzip2.NewReader(in)
		}
	}
	return u, nil
}

// run pipes the input through an external decompressor.
func (u *decompressor) run(program string) error {
	cmd := exec.Command(program, "-dc")
	cmd.Stdin = u.Reader
	stderr := &strings.Builder{}
	cmd.Stderr = stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("%[1]s-compressed input requires the %[1]s program: %w", program, err)
	}
	from := &commandReader{Reader: out, cmd: cmd, stderr: stderr}
	u.Reader = from
	u.close = append([]func() error{from.stop}, u.close...)
	return nil
}

// A commandReader reads the output of a process, and at EOF reports its failure.
type commandReader struct {
	io.Reader
	cmd    *exec.Cmd
	stderr *strings.Builder
	err    error // What Read returns after the end of the output.
}

// Read implements io.Reader.
func (r *commandReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.Reader.Read(p)
	if errors.Is(err, io.EOF) {
		r.err = io.EOF
		if err := r.cmd.Wait(); err != nil {
			r.err = fmt.Errorf("%s: %w: %s", r.cmd.Args[0], err, strings.TrimSpace(r.stderr.String()))
		}
		err = r.err
	}
	return n, err
}

// stop kills the process if its output was not read to the end.
func (r *commandReader) stop() error {
	if r.err == nil {
		r.err = io.ErrClosedPipe
		_ = r.cmd.Process.Kill()
		_ = r.cmd.Wait()
	}
	return nil
}

// unzip reads the only file in an archive, or the history.edn that Jepsen writes.
func (u *decompressor) unzip() error {
	file, err := os.CreateTemp("", "paxoscommit-*.zip") // A zip needs random access.
	if err != nil {
		return err
	}
	u.close = append(u.close, file.Close, func() error { return os.Remove(file.Name()) })
	size, err := io.Copy(file, u.Reader)
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return err
	}
	var all, named []*zip.File
	for _, f := range archive.File {
		if !f.FileInfo().IsDir() && !strings.HasPrefix(f.Name, "__MACOSX/") {
			all = append(all, f)
		}
		if path.Base(f.Name) == "history.edn" {
			named = append(named, f)
		}
	}
	if len(named) > 0 {
		all = named
	}
	if len(all) != 1 {
		return fmt.Errorf("archive has %d files: use unzip -p FILE NAME | paxoscommit history -",
			len(all))
	}
	u.Reader, err = all[0].Open()
	return err
}
