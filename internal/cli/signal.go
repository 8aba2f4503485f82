package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SignalContext returns a context that is done at the first Ctrl-C or SIGTERM.
func SignalContext() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

// Within sameInterrupt, two interrupts count as one. On a terminal a program with a planted bug
// gets each interrupt twice: from the terminal, and from the program that has built it.
const interruptWindow = time.Second

// GracefulSignalContext is untilInterrupted, but a second interrupt ends the program at once. So a
// command may finish its work after the first.
func GracefulSignalContext() (context.Context, context.CancelFunc) {
	ctx, stop := SignalContext()
	context.AfterFunc(ctx, func() { time.AfterFunc(interruptWindow, stop) })
	return ctx, stop
}
