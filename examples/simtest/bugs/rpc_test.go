package bugs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"paxoscommit/simtest"
)

// accept calls handle for each connection to a port, until the process crashes or shuts down.
func accept(ctx context.Context, h *simtest.Host, port string, handle func(net.Conn)) error {
	l, err := h.Listen("tcp", port)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer c.Close()
			handle(c)
		}()
	}
}

// serveConcurrently reads one line from each connection, and writes the response unless it is "".
func serveConcurrently(ctx context.Context, h *simtest.Host, respond func([]string) string) error {
	return accept(ctx, h, ":80", func(c net.Conn) {
		if line, err := bufio.NewReader(c).ReadString('\n'); err == nil {
			if response := respond(strings.Fields(line)); response != "" {
				fmt.Fprintln(c, response)
			}
		}
	})
}

// serve is serveConcurrently with one request at a time.
func serve(ctx context.Context, h *simtest.Host, respond func(words []string) string) error {
	var mu sync.Mutex
	return serveConcurrently(ctx, h, func(words []string) string {
		mu.Lock()
		defer mu.Unlock()
		return respond(words)
	})
}

// call sends one line, and returns the number in the response.
func call(h *simtest.Host, to string, timeout time.Duration, words ...any) (n int, err error) {
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	c, err := h.DialContext(ctx, "tcp", to+":80")
	if err != nil {
		return 0, fmt.Errorf("%w: %w", simtest.ErrRefused, err)
	}
	defer c.Close()
	c.SetDeadline(deadline)
	fmt.Fprintln(c, words...)
	line, err := bufio.NewReader(c).ReadString('\n')
	if line == "refused\n" {
		return 0, simtest.ErrRefused
	}
	if err == nil {
		_, err = fmt.Sscan(line, &n)
	}
	return n, err
}

// counter is the model in which each operation returns the next number.
var counter = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(last, _, answer any) (bool, any) {
		n := last.(int) + 1
		return answer == nil || answer == n, n
	},
}

// clients declares three clients, which call request each time.
func clients(w *simtest.World, request func(c *simtest.Client)) {
	for _, name := range []string{"alice", "bob", "carol"} {
		w.Client(name, func(_ context.Context, c *simtest.Client) {
			for c.Next() {
				request(c)
			}
		})
	}
}

// registerClients send "write VALUE" and "read ID" to the first server that accepts them. The
// register starts as 0.
func registerClients(w *simtest.World, servers ...string) {
	send := func(c *simtest.Client, words ...any) (n int, err error) {
		for _, i := range c.Rand().Perm(len(servers)) {
			n, err = call(c.Host, servers[i], 500*time.Millisecond, words...)
			if !errors.Is(err, simtest.ErrRefused) {
				break
			}
		}
		return n, err
	}
	clients(w, func(c *simtest.Client) {
		v := 1 + c.Rand().IntN(1e9)
		if c.Rand().IntN(2) == 0 {
			c.Do(simtest.Op{F: "write", Value: v}, func() (any, error) {
				_, err := send(c, "write", v)
				return nil, err
			})
			return
		}
		c.Do(simtest.Op{F: "read"}, func() (any, error) {
			n, err := send(c, "read", v)
			if n == 0 {
				return nil, err
			}
			return n, err
		})
	})
}
