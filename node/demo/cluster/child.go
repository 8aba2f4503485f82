package cluster

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"paxoscommit/internal/subprocess"
	"paxoscommit/internal/wire"
)

// running is a process that runs.
type running struct {
	stdin  io.WriteCloser
	stdout io.Reader
	end    func()       // at once
	wait   func() error // waits for its end, once stdout has been read, and returns how it ended
}

// launcher starts a command in a folder. If it is nil, launch does. Tests use another one: it runs
// the node inside the test, where time can be simulated.
type launcher func(command []string, dir string, stderr io.Writer) (*running, error)

// launch starts a program.
func launch(command []string, dir string, stderr io.Writer) (*running, error) {
	p, err := subprocess.Start(command, dir, stderr)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return &running{p.Stdin, p.Stdout, p.Kill, p.Wait}, nil
}

// child is a process, and the lines that wait for it.
type child struct {
	*running
	mu    sync.Mutex
	queue []byte
	wake  chan struct{}
	gone  chan struct{} // closed when the process is
}

// start starts a command. Another goroutine passes the lines that it writes to heard, and nil for a
// line that is too long. After the last line it calls ended with how the command ended.
func (l launcher) start(
	command []string, dir string, stderr io.Writer, heard func(lines [][]byte), ended func(error),
) (*child, error) {
	if l == nil {
		l = launch
	}
	p, err := l(command, dir, stderr)
	if err != nil {
		return nil, err
	}
	c := &child{running: p, wake: make(chan struct{}, 1), gone: make(chan struct{})}
	go c.feed()
	go func() {
		r := wire.NewReader(p.stdout)
		for {
			line, err := r.Next()
			if err != nil && !errors.Is(err, wire.ErrTooLong) {
				break
			}
			lines := [][]byte{line}
			for r.Ready() && err == nil {
				line, err = r.Next()
				lines = append(lines, line)
			}
			heard(lines)
		}
		err := p.wait()
		close(c.gone)
		ended(err)
	}()
	return c, nil
}

// feed writes the queued lines to the process. All that have gathered go in one write.
func (c *child) feed() {
	defer c.stdin.Close()
	var lines []byte
	for {
		select {
		case <-c.wake:
		case <-c.gone:
			return
		}
		c.mu.Lock()
		lines, c.queue = c.queue, lines[:0]
		c.mu.Unlock()
		if _, err := c.stdin.Write(lines); err != nil {
			return // it is dying
		}
	}
}

// say queues a line for the process.
func (c *child) say(line []byte) {
	c.mu.Lock()
	c.queue = append(append(c.queue, line...), '\n')
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// kill ends the process at once, and the processes that it has started.
func (c *child) kill() {
	select {
	case <-c.gone: // its number may belong to another process by now
	default:
		c.end()
	}
}
