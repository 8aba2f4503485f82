package bugs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"paxoscommit/simtest"
)

// retry is a counter whose clients retry. Without an idempotency key, a retry after a lost response
// counts twice.
func retry(w *simtest.World, fixed bool) {
	w.Process("server", func(ctx context.Context, h *simtest.Host) error {
		log := h.Log("keys")
		keys, err := io.ReadAll(log)
		if err != nil {
			return err
		}
		seen, n := map[string]int{}, 0
		for key := range strings.FieldsSeq(string(keys)) {
			n++
			seen[key] = n
		}
		return serve(ctx, h, func(words []string) string {
			key := words[0]
			if seen[key] == 0 || !fixed {
				fmt.Fprintln(log, key)
				if log.Sync() != nil {
					return ""
				}
				n++
				seen[key] = n
			}
			return fmt.Sprint(seen[key])
		})
	})
	clients(w, func(c *simtest.Client) {
		key := c.Rand().Uint64()
		c.Do("next", func() (n any, err error) {
			for range 3 {
				if n, err = call(c.Host, "server", time.Second, key); err == nil {
					return n, nil
				}
			}
			return nil, errors.New(err.Error()) // not ErrRefused: an earlier try may have counted
		})
	})
}
