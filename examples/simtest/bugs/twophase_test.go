package bugs

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/simtest"
)

const (
	aborted = iota + 1
	committed
	prepared
)

// states is a durable map from transactions to their states.
type states struct {
	mu  sync.Mutex
	log *simtest.Log
	of  map[string]int
}

func openStates(h *simtest.Host) *states {
	s := &states{log: h.Log("states"), of: map[string]int{}}
	text, _ := io.ReadAll(s.log)
	for pair := range slices.Chunk(strings.Fields(string(text)), 2) {
		s.of[pair[0]] = atoi(pair[1])
	}
	return s
}

// advance sets a state unless the transaction has an outcome. It returns the state that holds, or 0
// after a crash.
func (s *states) advance(tx string, state int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.of[tx]; old == aborted || old == committed {
		return old
	}
	fmt.Fprintln(s.log, tx, state)
	if s.log.Sync() != nil {
		return 0
	}
	s.of[tx] = state
	return state
}

func (s *states) inDoubt() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.of)), func(tx string) bool {
		return s.of[tx] != prepared
	})
}

// abortAfterPrepare is two-phase commit. A prepared participant that hears nothing for a second
// aborts unilaterally. The fixed version asks the coordinator.
func abortAfterPrepare(w *simtest.World, fixed bool) {
	participants := []string{"db1", "db2"}
	var outcomes sync.Map
	resolve := func(s *states, tx string, outcome int) {
		if outcome = s.advance(tx, outcome); outcome == 0 {
			return
		}
		if first, _ := outcomes.LoadOrStore(tx, outcome); first != outcome {
			w.Errorf("atomicity violation: %s is both committed and aborted", tx)
		}
	}
	w.Process("coordinator", func(ctx context.Context, h *simtest.Host) error {
		s := openStates(h)
		return serveConcurrently(ctx, h, func(words []string) string {
			tx, outcome := words[1], committed
			if words[0] == "outcome" {
				return fmt.Sprint(s.advance(tx, aborted))
			}
			for _, to := range participants {
				if vote, _ := call(h, to, 300*time.Millisecond, "prepare", tx); vote != prepared {
					outcome = aborted
				}
			}
			outcome = s.advance(tx, outcome)
			for _, to := range participants {
				call(h, to, 300*time.Millisecond, "resolve", tx, outcome)
			}
			return fmt.Sprint(outcome)
		})
	})
	for _, name := range participants {
		w.Process(name, func(ctx context.Context, h *simtest.Host) error {
			s := openStates(h)
			go everySecond(ctx, s, func(tx string) {
				if !fixed {
					resolve(s, tx, aborted)
				} else if outcome, err := call(h, "coordinator", time.Second, "outcome", tx); err == nil {
					resolve(s, tx, outcome)
				}
			})
			return serve(ctx, h, func(words []string) string {
				if words[0] == "prepare" {
					return fmt.Sprint(s.advance(words[1], prepared))
				}
				resolve(s, words[1], atoi(words[2]))
				return "0"
			})
		})
	}
	clients(w, func(c *simtest.Client) {
		c.Do("commit", func() (any, error) {
			return call(c.Host, "coordinator", 2*time.Second, "commit", c.Rand().Uint64())
		})
	})
}

// everySecond calls timeout for each transaction that has been in doubt for a second.
func everySecond(ctx context.Context, s *states, timeout func(tx string)) {
	for ctx.Err() == nil {
		before := s.inDoubt()
		time.Sleep(time.Second)
		for _, tx := range s.inDoubt() {
			if slices.Contains(before, tx) {
				timeout(tx)
			}
		}
	}
}
