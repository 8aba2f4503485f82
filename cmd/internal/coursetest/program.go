package coursetest

import (
	"errors"
	"fmt"
	"io"

	"paxoscommit/internal/subprocess"
	"paxoscommit/internal/wire"
)

// tested is the program under test, which runs.
type tested struct {
	*subprocess.Program
	input chan []byte
	// lines are those that it writes, nil for one that is too long. The channel is closed when the
	// process has ended.
	lines  chan []byte
	gone   chan struct{} // closed before lines
	ended  error         // how, once gone is closed
	errors tail
}

// maxQueue is how many lines may wait for a program that does not read, or for the test.
const maxQueue = 1 << 12

// start starts a command in a folder.
func start(command []string, dir string, stderr io.Writer) (*tested, error) {
	p := &tested{
		input: make(chan []byte, maxQueue), lines: make(chan []byte, maxQueue),
		gone: make(chan struct{}), errors: tail{Writer: stderr},
	}
	var err error
	if p.Program, err = subprocess.Start(command, dir, &p.errors); err != nil {
		return nil, fmt.Errorf("coursetest: %w", err)
	}
	go func() {
		defer p.Stdin.Close()
		for line := range p.input {
			if _, err := p.Stdin.Write(line); err != nil {
				return // it is dying
			}
		}
	}()
	go func() {
		r := wire.NewReader(p.Stdout)
		for {
			line, err := r.Next()
			if err != nil && !errors.Is(err, wire.ErrTooLong) {
				break
			}
			p.lines <- line
		}
		p.ended = p.Wait()
		close(p.gone)
		close(p.lines)
	}()
	return p, nil
}

// say gives the program a line. One that has not read thousands of lines gets no more.
func (p *tested) say(line []byte) {
	select {
	case p.input <- append(line, '\n'):
	default:
	}
}

// kill ends the program and what it has started. What it had written can still be heard.
func (p *tested) kill() {
	select {
	case <-p.gone: // its number may belong to another process by now
	default:
		p.Kill()
	}
}

// stop kills the program, and returns when it has ended.
func (p *tested) stop() {
	p.kill()
	for range p.lines {
	}
	close(p.input)
}

// tail passes on what is written, and keeps the end of it.
type tail struct {
	io.Writer
	text []byte
}

// Write takes more.
func (t *tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-500):]
	return t.Writer.Write(p)
}
