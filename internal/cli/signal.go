package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SignalContext returns a context that is canceled by the first SIGINT or SIGTERM.
func SignalContext() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

// Two interrupts within interruptWindow count as one. On a terminal, a mutant process gets each
// interrupt twice: from the terminal, and from its parent.
const interruptWindow = time.Second

// GracefulSignalContext is like SignalContext, but a second interrupt kills the program. A command
// can therefore take its time to finish after the first.
func GracefulSignalContext() (context.Context, context.CancelFunc) {
	return stopAfterWindow(SignalContext())
}

// stopAfterWindow calls stop when ctx has been done for interruptWindow.
func stopAfterWindow(ctx context.Context, stop func()) (context.Context, context.CancelFunc) {
	context.AfterFunc(ctx, func() { time.AfterFunc(interruptWindow, stop) })
	return ctx, stop
}
