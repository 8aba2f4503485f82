//go:build unix

package main

import (
	"context"
	"net"
	"sync"
	"time"
)

// proxy is a loopback TCP proxy for one network link. All connections between the processes pass
// through one, so that bank can partition and delay them.
type proxy struct {
	from, to string // such as "service 1" and "database 2"
	target   string
	socket   net.Listener

	mu        sync.Mutex
	connected chan struct{} // closed unless the link is partitioned
	delay     time.Duration
	life      context.Context // of the current connections; a reset replaces it
	reset     context.CancelFunc
}

func newProxy(from, to, target string) (*proxy, error) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := &proxy{from: from, to: to, target: target, socket: socket, connected: make(chan struct{})}
	close(c.connected)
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

func (c *proxy) address() string { return c.socket.Addr().String() }

// close closes the listener and all connections.
func (c *proxy) close() {
	c.socket.Close()
	c.heal(true)
}

// partition holds back all traffic until heal. Neither side gets an error.
func (c *proxy) partition() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.connected = make(chan struct{})
}

// slow adds a delay to each read that the proxy forwards.
func (c *proxy) slow(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delay = delay
}

// heal ends a partition. If reset is true, it also closes the existing connections.
func (c *proxy) heal(reset bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reset {
		c.reset()
		c.life, c.reset = context.WithCancel(context.Background())
	}
	select {
	case <-c.connected:
	default:
		close(c.connected)
	}
}

// pass waits out the delay and any partition. It returns false if the connection was reset.
func (c *proxy) pass(life context.Context) bool {
	c.mu.Lock()
	whole, delay := c.connected, c.delay
	c.mu.Unlock()
	time.Sleep(delay)
	select {
	case <-whole:
	case <-life.Done():
	}
	return life.Err() == nil
}

// serve forwards one connection to the target. A close is delayed like data.
func (c *proxy) serve(near net.Conn) {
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
	forward := func(from, to net.Conn) {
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
	go forward(near, far)
	go forward(far, near)
	select {
	case <-ended:
	case <-life.Done():
	}
}
