package output

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"
)

// isTerminal tells whether lines can be overwritten.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb"
}

// overwrite writes a line on a terminal over the one before, cut where it would wrap.
func overwrite(out io.Writer, line string) {
	width := 80
	if f, ok := out.(*os.File); ok {
		if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 0 {
			width = w
		}
	}
	fmt.Fprintf(out, "\r\x1b[K%s", line[:min(len(line), width-1)])
}

// A Progress tells on one line how far a long command has come. On a terminal the line is written
// over; elsewhere there is a line every few seconds.
type Progress struct {
	Out   io.Writer
	next  time.Time // When to write again: a short command writes nothing.
	shown bool
}

// NewProgress returns a status that writes nothing until its first interval is over.
func NewProgress(out io.Writer) *Progress {
	s := &Progress{Out: out}
	s.next = time.Now().Add(s.interval())
	return s
}

func (s *Progress) interval() time.Duration {
	if isTerminal(s.Out) {
		return time.Second / 5
	}
	return 5 * time.Second
}

func (s *Progress) Printf(format string, args ...any) {
	now := time.Now()
	if now.Before(s.next) {
		return
	}
	s.next = now.Add(s.interval())
	if s.shown = isTerminal(s.Out); s.shown {
		overwrite(s.Out, fmt.Sprintf(format, args...))
	} else {
		fmt.Fprintf(s.Out, format+"\n", args...)
	}
}

// Clear makes room for the result.
func (s *Progress) Clear() {
	if s.shown {
		fmt.Fprint(s.Out, "\r\x1b[K")
	}
	s.shown = false
}

// NewProgressAfter is NewProgress with an explicit delay before the first line.
func NewProgressAfter(out io.Writer, delay time.Duration) *Progress {
	return &Progress{Out: out, next: time.Now().Add(delay)}
}
