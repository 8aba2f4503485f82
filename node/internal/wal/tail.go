package wal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// position is where a reader of a log is. The zero position is the beginning.
type position struct {
	offset int64
	number uint64 // of the frame that begins there
}

// scan calls each for every complete frame after the position, and advances the position after each
// call. It reads f through r. It returns nil if the log ends after a frame, and otherwise errShort,
// errBad, ErrNewer, or an error from the callback or the operating system.
func (p *position) scan(r *bufio.Reader, f io.ReaderAt, each func(frame) error) error {
	r.Reset(io.NewSectionReader(f, p.offset, 1<<62))
	var buf []byte
	for {
		head, err := r.Peek(headerSize)
		switch {
		case isNewer(head): // first, or it would be mistaken for corruption or a torn tail
			return fmt.Errorf("%w: a frame %s; this program reads up to %s", ErrNewer, head[:4], magic)
		case errors.Is(err, io.EOF) && len(head) == 0:
			return nil
		case errors.Is(err, io.EOF):
			return errShort
		case err != nil:
			return err
		}
		_, length, ok := header(head)
		if !ok {
			return errBad
		}
		buf = slices.Grow(buf[:0], headerSize+length)[:headerSize+length]
		n, err := io.ReadFull(r, buf)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		next, err := parseFrame(buf[:n], p.number)
		if err == nil {
			err = each(next)
		}
		if err != nil {
			return err
		}
		p.offset, p.number = p.offset+int64(n), next.number+1
	}
}

func newReader() *bufio.Reader { return bufio.NewReaderSize(nil, 1<<16) }

func (p *position) corrupt(path string) error {
	return fmt.Errorf("%w: %s at byte %d, frame %d", ErrCorrupt, path, p.offset, p.number)
}

// Tail reads a log while another process writes it. The zero Tail is at the beginning.
type Tail struct {
	file *os.File // replaced after a compaction
	at   position
	seen uint64 // the number of the first frame that has not been read
	buf  *bufio.Reader
}

// Next calls each for every entry that was added to the log in dir since the last call. It leaves
// an incomplete frame for the next call, and never returns one that was torn and truncated. If
// there is no log, it returns nil. The errors are ErrCorrupt, ErrNewer, ErrMissed, those that the
// callback returns, and those of the operating system.
func (t *Tail) Next(dir string, each func(entry []byte) error) error {
	for {
		newer, err := t.newer(filepath.Join(dir, logName))
		if err != nil {
			return fmt.Errorf("wal: %w", err)
		}
		// Finish the old file first. It no longer grows once a newer one exists.
		if t.file != nil {
			if err := t.read(each); err != nil {
				return err
			}
		}
		if newer == nil {
			return nil
		}
		if err := t.Close(); err != nil {
			return fmt.Errorf("wal: %w", err)
		}
		t.file, t.at = newer, position{}
	}
}

// newer opens the log, unless the tail already reads that file.
func (t *Tail) newer(path string) (*os.File, error) {
	now, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case t.file != nil:
		if last, err := t.file.Stat(); err != nil || os.SameFile(last, now) {
			return nil, err
		}
	}
	return os.Open(path)
}

// read reads what is new in the file.
func (t *Tail) read(each func(entry []byte) error) error {
	if t.buf == nil { // allocating one per call would double the time
		t.buf = newReader()
	}
	err := t.at.scan(t.buf, t.file, func(f frame) error {
		switch {
		case f.number < t.seen: // a summary of what has been read
			return nil
		case f.summary && t.seen > 1:
			return fmt.Errorf("%w: %s, frames %d to %d", ErrMissed, t.file.Name(), t.seen, f.number)
		}
		t.seen = f.number + 1
		if f.number == 0 {
			return nil
		}
		return eachEntry(f.payload, each)
	})
	switch {
	case errors.Is(err, errShort):
		return nil
	case errors.Is(err, errBad):
		return t.at.corrupt(t.file.Name())
	}
	return err
}

// Close closes the file.
func (t *Tail) Close() error {
	if t.file == nil {
		return nil
	}
	return t.file.Close()
}
