package sqlconn

import (
	"context"
	"errors"
	"time"
)

// Slot lends one connection to one caller at a time. The zero C stands for no connection.
//
// Invariant T26: an attempt to connect gets the whole timeout of its caller, counted from the
// caller's turn. Otherwise each caller in a queue would start an attempt with the rest of its time,
// and interrupt it, so a database that connects slowly would never get a connection (mutant
// connect-expires-in-queue). A dead host still holds the slot for only one timeout.
type Slot[C any] struct {
	held      chan C        // empty during a use, and during an attempt to connect
	interrupt chan struct{} // received by an attempt that has outlived its caller
}

// NewSlot returns a Slot without a connection.
func NewSlot[C any]() Slot[C] {
	s := Slot[C]{held: make(chan C, 1), interrupt: make(chan struct{})}
	var none C
	s.Put(none)
	return s
}

// Take waits for the caller's turn, and returns the connection if keep accepts it. Otherwise keep
// must close it, and connect opens another, or returns the zero C and an error. connect must return
// when its context ends.
//
// Take returns when ctx ends. An attempt that succeeds afterward leaves its connection to the next
// caller. Unless Take fails, the caller must call Put.
func (s Slot[C]) Take(
	ctx context.Context, keep func(C) bool, connect func(context.Context) (C, error),
) (c C, err error) {
	var waited time.Duration
	select {
	case c = <-s.held:
	default:
		asked := time.Now()
		select {
		case c = <-s.held:
			waited = time.Since(asked)
		case <-ctx.Done():
			return c, ctx.Err()
		}
	}
	if keep(c) {
		return c, nil
	}
	if deadline, ok := ctx.Deadline(); ok && waited > 0 {
		return s.connectUntil(ctx, deadline.Add(waited), connect)
	}
	if c, err = connect(ctx); err != nil {
		s.Put(c)
	}
	return c, err
}

// connectUntil makes an attempt that may outlast the deadline of ctx. Before that deadline, the
// cancellation of ctx interrupts it. Afterward only Clear does.
func (s Slot[C]) connectUntil(
	ctx context.Context, deadline time.Time, connect func(context.Context) (C, error),
) (C, error) {
	attempt, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	var c C
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		c, err = connect(attempt)
	}()
	select {
	case <-done:
		if err != nil {
			s.Put(c)
		}
		return c, err
	case <-ctx.Done():
	}
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		cancel()
	}
	go func() {
		select {
		case <-done:
		case <-s.interrupt:
			cancel()
			<-done
		}
		s.Put(c)
	}()
	var none C
	return none, ctx.Err()
}

// Put ends the caller's turn.
func (s Slot[C]) Put(c C) { s.held <- c }

// Clear passes the connection, which may be the zero C, to end, and leaves the slot without one. It
// waits for a use, but interrupts an attempt that has outlived its caller.
func (s Slot[C]) Clear(end func(C)) {
	for {
		select {
		case c := <-s.held:
			end(c)
			var none C
			s.Put(none)
			return
		case s.interrupt <- struct{}{}:
		}
	}
}
