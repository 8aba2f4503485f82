package process

import (
	"context"
	"sync"
	"time"
)

// Host is the event loop of one or more processes. An event is a function. Events run one at a
// time, in the order in which they were queued.
type Host struct {
	// Idle is called when no event and no sync is left, so that only a timer can cause the next
	// event.
	Idle func()
	// Pause is called before the host waits for anything, and when Run returns. It may call Fail.
	Pause func()
	// LogSize is the size in bytes above which a process compacts its log. The default is 1 MiB.
	LogSize int64

	mu     sync.Mutex
	queue  []func()
	wake   chan struct{}
	syncs  int // the number of syncs in progress
	failed error
}

// NewHost returns a host to Run.
func NewHost() *Host {
	return &Host{Idle: func() {}, Pause: func() {}, wake: make(chan struct{}, 1)}
}

// Do queues an event. It may be called from any goroutine, and from events.
func (h *Host) Do(event func()) {
	h.mu.Lock()
	h.queue = append(h.queue, event)
	h.mu.Unlock()
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// Fail stops Run, which returns the error.
func (h *Host) Fail(err error) {
	if h.failed == nil {
		h.failed = err
	}
}

// Run runs events until ctx is done or Fail is called, and returns the error passed to Fail.
func (h *Host) Run(ctx context.Context) error {
	defer func() { h.Pause() }()
	for h.failed == nil {
		h.mu.Lock()
		events := h.queue
		h.queue = nil
		h.mu.Unlock()
		for _, event := range events {
			event()
			if h.failed != nil {
				break
			}
		}
		if len(events) > 0 {
			continue
		}
		if h.syncs == 0 {
			h.Idle()
		}
		h.Pause()
		if h.failed != nil {
			break
		}
		select {
		case <-h.wake:
		case <-ctx.Done():
			return h.failed
		}
	}
	return h.failed
}

// after queues an event after d. If stop is called too late, the event still runs.
func (h *Host) after(d time.Duration, event func()) (stop func()) {
	t := time.AfterFunc(d, func() { h.Do(event) })
	return func() { t.Stop() }
}

// sync runs f in a goroutine of its own, and then calls done with its results as an event.
func (h *Host) sync(f func() (uint64, error), done func(uint64, error)) {
	h.syncs++
	go func() {
		end, err := f()
		h.Do(func() {
			h.syncs--
			done(end, err)
		})
	}()
}
