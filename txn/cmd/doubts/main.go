// Command doubts lists in-doubt transactions and resolves them.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"paxoscommit/txn/internal/doubtscmd"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := doubtscmd.Run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}
