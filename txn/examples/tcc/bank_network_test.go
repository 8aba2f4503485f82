//go:build unix

package tcc

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxDelay exceeds the default Grace and AnswerTime, so that recovery overtakes some messages.
const maxDelay = 6 * time.Second

// balancer sends each request to a random replica of the participant, with faults.
type balancer struct {
	replicas       []string
	seen           *events
	isUp, isFaulty atomic.Bool
	inFlight       atomic.Int64

	mu     sync.Mutex
	random *rand.Rand
}

type fault struct {
	name    string
	percent int
	inject  func(body []byte) []byte
}

func (b *balancer) faults() []fault {
	return []fault{
		{"lost request", 1, func([]byte) []byte { return nil }},
		{"lost response", 1, func(body []byte) []byte {
			b.forward(body)
			return nil
		}},
		{"late request", 1, func(body []byte) []byte {
			b.forwardAfter(b.delay(), body)
			return nil
		}},
		{"late response", 1, func(body []byte) []byte {
			defer time.Sleep(b.delay())
			return b.forward(body)
		}},
		{"concurrent duplicate", 5, func(body []byte) []byte {
			b.forwardAfter(0, body)
			return b.forward(body)
		}},
		{"late duplicate", 5, func(body []byte) []byte {
			b.forwardAfter(b.delay(), body)
			return b.forward(body)
		}},
	}
}

func (b *balancer) hasInjectedEveryFault() bool {
	return !slices.ContainsFunc(b.faults(), func(f fault) bool { return len(b.seen.get(f.name)) == 0 })
}

func (b *balancer) serve(body []byte) []byte {
	b.inFlight.Add(1)
	defer b.inFlight.Add(-1)
	if !b.isUp.Load() {
		return nil
	}
	if b.isFaulty.Load() {
		n := b.draw(100)
		for _, f := range b.faults() {
			if n < f.percent {
				b.seen.add(f.name, "")
				return f.inject(body)
			}
			n -= f.percent
		}
	}
	return b.forward(body)
}

func (b *balancer) draw(n int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.random.IntN(n)
}

func (b *balancer) delay() time.Duration { return maxDelay / 100 * time.Duration(b.draw(100)) }

func (b *balancer) forwardAfter(delay time.Duration, body []byte) {
	b.inFlight.Add(1)
	time.AfterFunc(delay, func() {
		defer b.inFlight.Add(-1)
		b.forward(body)
	})
}

func (b *balancer) forward(body []byte) []byte {
	client := http.Client{Timeout: patience}
	resp, err := client.Post(b.replicas[b.draw(len(b.replicas))], "", bytes.NewReader(body))
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		return nil
	}
	return body
}
