package bugs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxoscommit/simtest"
)

var replicas = []string{"n1", "n2", "n3"}

// majority sends a request to all replicas, and returns the largest of the first two responses.
func majority(h *simtest.Host, words ...any) (largest int, err error) {
	responses := make(chan int, len(replicas))
	for _, to := range replicas {
		go func() {
			if n, err := call(h, to, 500*time.Millisecond, words...); err == nil {
				responses <- n
			}
		}()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for range 2 {
		select {
		case n := <-responses:
			largest = max(largest, n)
		case <-ctx.Done():
			return 0, errors.New("no quorum")
		}
	}
	return largest, nil
}

// quorumReadWithoutWriteBack is the register of Attiya, Bar-Noy and Dolev. Without the write-back,
// one read can see a partial write, and a later one miss it.
func quorumReadWithoutWriteBack(w *simtest.World, fixed bool) {
	const values = 1_000_000 // a replica stores version*values + value
	for _, name := range replicas {
		durable(w, name, func(stored *int, words []string) string {
			if words[0] == "put" {
				*stored = max(*stored, atoi(words[1]))
			}
			return fmt.Sprint(*stored)
		})
	}
	clients(w, func(c *simtest.Client) {
		if v := 1 + c.Rand().IntN(values-1); c.Rand().IntN(2) == 0 {
			c.Do(simtest.Op{F: "write", Value: v}, func() (any, error) {
				latest, err := majority(c.Host, "get")
				if err != nil {
					return nil, simtest.ErrRefused
				}
				_, err = majority(c.Host, "put", (latest/values+1)*values+v)
				return nil, err
			})
			return
		}
		c.Do(simtest.Op{F: "read"}, func() (any, error) {
			latest, err := majority(c.Host, "get")
			if err == nil && fixed {
				_, err = majority(c.Host, "put", latest)
			}
			if latest == 0 {
				return nil, err
			}
			return latest % values, err
		})
	})
}
