//go:build unix

package server_test

import (
	"context"
	"fmt"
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

	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	err = server.Run(ctx, server.Config{
		Cluster: "shop", ID: 1, Servers: []string{socket.Addr().String()}, Data: dir,
		Listener: socket, Log: slog.New(slog.DiscardHandler),
	})
	fmt.Println("stopped:", err)
	// Output: stopped: <nil>
}
