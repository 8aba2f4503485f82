//go:build unix

package server_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"time"

	"paxoscommit/node/server"
)

// A cluster of one server, for a test. A production cluster has three, on different machines.
func ExampleRun() {
	dir, err := os.MkdirTemp("", "paxoscommit")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}

	// This example stops the server once it logs that it is ready.
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	watch := func(_ []string, a slog.Attr) slog.Attr {
		if a.Equal(slog.String(slog.MessageKey, "ready")) {
			fmt.Println("ready")
			stop()
		}
		return a
	}
	err = server.Run(ctx, server.Config{
		Cluster: "shop", ID: 1, Servers: []string{socket.Addr().String()}, Data: dir, Listener: socket,
		Log: slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: watch})),
	})
	fmt.Println("stopped:", err)
	// Output:
	// ready
	// stopped: <nil>
}
