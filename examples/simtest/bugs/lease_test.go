package bugs

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"paxoscommit/simtest"
)

// durable declares a server whose state is logged before each response.
func durable[S any](w *simtest.World, name string, step func(s *S, words []string) string) {
	w.Process(name, func(ctx context.Context, h *simtest.Host) error {
		var state S
		log := h.Log("state")
		for d := json.NewDecoder(log); d.More(); {
			if err := d.Decode(&state); err != nil {
				return err
			}
		}
		return serve(ctx, h, func(words []string) string {
			response := step(&state, words)
			if json.NewEncoder(log).Encode(state) != nil || log.Sync() != nil {
				return ""
			}
			return response
		})
	})
}

func atoi(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}

// leaseWithoutFencing increments a counter under a lease of two seconds. The client checks its
// lease before it writes, but the write can arrive after the lease has expired. The fixed store
// rejects a stale fencing token.
func leaseWithoutFencing(w *simtest.World, fixed bool) {
	const ttl = 2 * time.Second
	type lease struct {
		Token int
		Until time.Time
	}
	durable(w, "locks", func(s *lease, words []string) string {
		switch {
		case words[0] == "release" && atoi(words[1]) == s.Token:
			s.Until = time.Time{}
		case words[0] == "release":
		case time.Now().Before(s.Until):
			return "refused"
		default:
			s.Token, s.Until = s.Token+1, time.Now().Add(ttl)
		}
		return fmt.Sprint(s.Token)
	})
	durable(w, "store", func(s *struct{ Token, N int }, words []string) string {
		if fixed && atoi(words[1]) < s.Token {
			return "refused"
		}
		s.Token = atoi(words[1])
		if words[0] == "put" {
			s.N = atoi(words[2])
		}
		return fmt.Sprint(s.N)
	})
	clients(w, func(c *simtest.Client) {
		c.Do("next", func() (any, error) {
			end := time.Now().Add(ttl)
			token, err := call(c.Host, "locks", time.Second, "take")
			if err != nil {
				return nil, simtest.ErrRefused
			}
			n, err := call(c.Host, "store", time.Until(end), "get", token)
			if err != nil || time.Now().After(end) {
				return nil, simtest.ErrRefused
			}
			if _, err = call(c.Host, "store", time.Until(end), "put", token, n+1); err != nil {
				return nil, err
			}
			call(c.Host, "locks", time.Second, "release", token)
			return n + 1, nil
		})
	})
}
