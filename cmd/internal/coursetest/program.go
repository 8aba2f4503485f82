package coursetest

import (
	"errors"
	"fmt"
	"io"

	"paxoscommit/internal/subprocess"
	"paxoscommit/internal/wire"
)

// tested is the running program under test.
type tested struct {
	*subprocess.Program
	input chan []byte
	// lines carries its output, with nil for a line that is too long. It is closed when the process
	// has exited.
	lines  chan []byte
	gone   chan struct{} // closed before lines
	ended  error         // the exit status, once gone is closed
	errors tail
}

// maxQueue is the capacity of the input and output queues, in lines.
const maxQueue = 1 << 12

// start starts a command in a directory.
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
				return // it is exiting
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

// send queues a line for the program, or drops it if the queue is full.
func (p *tested) send(line []byte) {
	select {
	case p.input <- append(line, '\n'):
	default:
	}
}

// kill kills the program and its children. Its earlier output can still be read.
func (p *tested) kill() {
	select {
	case <-p.gone: // its PID may have been reused
	default:
		p.Kill()
	}
}

// stop kills the program, and waits for it to exit.
func (p *tested) stop() {
	p.kill()
	for range p.lines {
	}
	close(p.input)
}

// tail is a Writer that also keeps the last bytes written.
type tail struct {
	io.Writer
	text []byte
}

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-500):]
	return t.Writer.Write(p)
}
