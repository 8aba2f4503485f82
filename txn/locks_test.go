package txn

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// TestEachCallTakesTheLock: all transactions of a service share what its client knows. Two that
// take an id at the same moment would otherwise get the same one now and then.
// It reads the stacks of all goroutines, so it must not run in parallel with other tests.
func TestEachCallTakesTheLock(t *testing.T) {
	ended := make(chan struct{})
	close(ended)
	c := &Client{closed: true, ended: ended, config: Config{Servers: []string{"server.invalid:1"}}}
	s := newServed(c)
	c.way = s
	for name, call := range map[string]func(){
		"(*Client).take":      func() { c.take(t.Context(), 1) }, //nolint:errcheck // it is closed
		"(*Client).giveBack":  func() { c.giveBack(core.TxID{}) },
		"(*Client).leaveOpen": func() { c.leaveOpen(core.TxID{}) },
		"(*Client).commit":    func() { c.commit(&Tx{}) },
		"(*Client).end":       func() { c.end(false) },
		"(*served).take":      func() { s.take(t.Context(), 1) }, //nolint:errcheck // not wanted
		"(*served).receive":   func() { s.receive(nil) },
		"(*served).hello":     func() { s.hello() },
		"(*served).welcome":   func() { s.welcome(&link.Hello{}, 1) }, //nolint:errcheck // it is refused
	} {
		t.Run(name, func(t *testing.T) {
			c.mu.Lock()
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				call()
			}()
			defer func() {
				c.mu.Unlock()
				<-ended
			}()
			for late := limited(t); !isLocked("txn." + name); time.Sleep(time.Millisecond) {
				select {
				case <-ended:
					require.Fail(t, "it does not wait for the lock")
				case <-late.Done():
					require.Fail(t, "it waits for something else")
				default:
				}
			}
		})
	}
}

// isLocked tells whether a goroutine waits for a lock in this method.
func isLocked(method string) bool {
	all := make([]byte, 1<<24)
	for g := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		state, stack, _ := strings.Cut(g, "\n")
		if strings.Contains(state, "sync.Mutex.Lock") && strings.Contains(stack, method+"(") {
			return true
		}
	}
	return false
}
