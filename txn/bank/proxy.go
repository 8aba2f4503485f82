//go:build unix

package main

import (
	"context"
	"net"
	"sync"
	"time"
)

// cable is a port of this machine that leads to another one. The bank leads all connections of its
// own processes through cables, which it can cut and slow down as a network does.
type cable struct {
	from, to string // such as "service 1" and "database 2"
	target   string
	socket   net.Listener

	mu    sync.Mutex
	whole chan struct{} // closed while the cable is not cut
	delay time.Duration
	life  context.Context // of the connections; a reset begins another one
	reset context.CancelFunc
}

func newCable(from, to, target string) (*cable, error) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := &cable{from: from, to: to, target: target, socket: socket, whole: make(chan struct{})}
	close(c.whole)
	c.life, c.reset = context.WithCancel(context.Background())
	go func() {
		for {
			conn, err := socket.Accept()
			if err != nil {
				return
			}
			go c.serve(conn)
		}
	}()
	return c, nil
}

func (c *cable) address() string { return c.socket.Addr().String() }

// close ends the cable and its connections.
func (c *cable) close() {
	c.socket.Close()
	c.mend(true)
}

// cut lets nothing pass until mend. Neither side is told.
func (c *cable) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.whole = make(chan struct{})
}

// slow makes whatever passes take this much longer.
func (c *cable) slow(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delay = delay
}

// mend lets everything pass again. The connections go on, or break if they are reset.
func (c *cable) mend(reset bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reset {
		c.reset()
		c.life, c.reset = context.WithCancel(context.Background())
	}
	select {
	case <-c.whole:
	default:
		close(c.whole)
	}
}

// pass waits as long as the cable is cut or slow. It returns false if the connection was reset.
func (c *cable) pass(life context.Context) bool {
	c.mu.Lock()
	whole, delay := c.whole, c.delay
	c.mu.Unlock()
	time.Sleep(delay)
	select {
	case <-whole:
	case <-life.Done():
	}
	return life.Err() == nil
}

// serve leads one connection to the target. When one side closes it, the other one hears of that as
// late as of anything else.
func (c *cable) serve(near net.Conn) {
	defer near.Close()
	c.mu.Lock()
	life := c.life
	c.mu.Unlock()
	if !c.pass(life) {
		return
	}
	far, err := net.Dial("tcp", c.target)
	if err != nil {
		return
	}
	defer far.Close()
	ended := make(chan struct{}, 2)
	lead := func(from, to net.Conn) {
		defer func() { ended <- struct{}{} }()
		for b := make([]byte, 1<<16); ; {
			n, err := from.Read(b)
			if !c.pass(life) || err != nil {
				return
			}
			if _, err := to.Write(b[:n]); err != nil {
				return
			}
		}
	}
	go lead(near, far)
	go lead(far, near)
	select {
	case <-ended:
	case <-life.Done():
	}
}
