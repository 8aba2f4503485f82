package txn

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// TestEachCallTakesTheLock: all transactions share the client's state. Two that take an ID
// concurrently would otherwise sometimes get the same one. It reads the stacks of all goroutines,
// so it must not run in parallel with other tests.
func TestEachCallTakesTheLock(t *testing.T) {
	client, err := newClient(Config{
		Cluster: "locks", Servers: []string{"127.0.0.1:1"}, Databases: []Database{&quick{n: 1}},
	}) // which dials nothing
	require.NoError(t, err)
	c, s := client.dispatcher, client.paxos
	c.drain()
	c.stop(true)
	for name, call := range map[string]func(){
		"(*dispatcher).nextID":     func() { c.nextID(t.Context(), 1) }, //nolint:errcheck // it is closed
		"(*dispatcher).returnID":   func() { c.returnID(core.TxID{}) },
		"(*dispatcher).abortID":    func() { c.abortID(core.TxID{}, 1) },
		"(*dispatcher).commit":     func() { c.commit(&txState{}) },
		"(*dispatcher).stop":       func() { c.stop(false) },
		"(*paxosMode).nextID":      func() { s.nextID(t.Context(), 1) }, //nolint:errcheck // not wanted
		"(*paxosMode).receive":     func() { s.receive(nil) },
		"(*paxosMode).hello":       func() { s.hello(nil) },
		"(*paxosMode).handleHello": func() { _ = s.handleHello(&link.Hello{}, 1) },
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

// isLocked reports whether a goroutine waits for a lock in this method.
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
