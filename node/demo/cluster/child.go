package cluster

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"paxoscommit/internal/subprocess"
	"paxoscommit/internal/wire"
)

// running is a running process.
type running struct {
	stdin  io.WriteCloser
	stdout io.Reader
	end    func()       // kills it
	wait   func() error // waits for its exit, after stdout has been read
}

// launcher starts a command in a directory. A nil launcher means launch. Tests substitute one that
// runs the node in-process, in virtual time.
type launcher func(command []string, dir string, stderr io.Writer) (*running, error)

// launch starts a program.
func launch(command []string, dir string, stderr io.Writer) (*running, error) {
	p, err := subprocess.Start(command, dir, stderr)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return &running{p.Stdin, p.Stdout, p.Kill, p.Wait}, nil
}

// child is a process with its input queue.
type child struct {
	*running
	mu    sync.Mutex
	queue []byte
	wake  chan struct{}
	gone  chan struct{} // closed when the process has exited
}

// start starts a command. A goroutine calls heard with the command's output lines, in which nil
// stands for a line that is too long. Finally it calls ended with the exit status.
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

// feed writes the queued lines to the process, in batches.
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
			return // it is exiting
		}
	}
}

// send queues a line for the process.
func (c *child) send(line []byte) {
	c.mu.Lock()
	c.queue = append(append(c.queue, line...), '\n')
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// kill kills the process and its children.
func (c *child) kill() {
	select {
	case <-c.gone: // its PID may have been reused
	default:
		c.end()
	}
}
