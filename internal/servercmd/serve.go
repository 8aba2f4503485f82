package servercmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"paxoscommit/internal/cli"
	"paxoscommit/node/server"

	"github.com/spf13/cobra"
)

type serveFlags struct {
	config server.Config
	dev    bool
	port   int
	tls    tlsFlags
	http   string
	quiet  bool
	forget bool
}

func newServeCommand() *cobra.Command {
	f := serveFlags{}
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a server that decides transactions over real databases",
		Example: "  paxoscommit serve --dev\n" +
			"  paxoscommit serve --cluster shop --id 1 --data /var/lib/paxoscommit \\\n" +
			"    --servers 10.0.0.1:7501,10.0.0.2:7501,10.0.0.3:7501 \\\n" +
			"    --cert server.pem --key server.key --ca ca.pem",
		Args: cli.Args("no argument", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return runServe(cmd, &f) },
	}
	c, flags := &f.config, cmd.Flags()
	flags.BoolVar(&f.dev, "dev", false, "three servers in one process, on this machine")
	flags.IntVar(&f.port, "port", 7501, "with --dev: the first of three ports")
	flags.StringVar(&c.Cluster, "cluster", "dev", "name of the system: 1 to 20 of a-z, 0-9 and -")
	flags.IntVar(&c.ID, "id", 0, "number of this server, from 1")
	flags.StringSliceVar(&c.Servers, "servers", nil, "addresses of all servers, by commas")
	flags.StringVar(&c.Data, "data", "paxoscommit-data", "folder of the log, made if need be")
	flags.BoolVar(&c.New, "new", false,
		"only when a cluster starts for the first time: a majority is enough")
	flags.BoolVar(&c.Replace, "replace", false,
		"the folder of this server is lost for good, and an empty --data takes its place")
	flags.BoolVar(&f.forget, "forget", false,
		"remember no finished transactions, so that an older version can open the folder next")
	f.tls.add(cmd)
	flags.StringVar(&f.http, "http", "", "address for health checks and metrics, as 127.0.0.1:7500")
	flags.BoolVar(&f.quiet, "quiet", false, "write only warnings and errors to standard error")
	return cmd
}

func runServe(cmd *cobra.Command, f *serveFlags) error {
	c := &f.config
	level := slog.LevelInfo
	if f.quiet {
		level = slog.LevelWarn
	}
	c.Log = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: level}))
	var err error
	if c.TLS, err = f.tls.read(); err != nil {
		return err
	}
	ctx, stop := cli.SignalContext()
	defer stop()
	c.Version, _, _ = strings.Cut(cli.Version(), ",")
	if f.forget {
		c.Keep = 1
	}
	if _, err := os.Stat(filepath.Join(c.Data, "log")); errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("--data must name a folder: %s is a file, or below one", c.Data)
	}
	if f.dev {
		if err := cli.Exclusive(cmd, "dev", "id", "servers", "replace", "cert", "key", "ca"); err != nil {
			return err
		}
		return serveDev(ctx, cmd, f)
	}
	if err := cli.Exclusive(cmd, "servers", "port"); err != nil {
		return err
	}
	if c.Replace && c.New {
		return errors.New("--replace and --new exclude each other")
	}
	if len(c.Servers) == 0 {
		return errors.New("--servers is missing; --dev runs three servers for a first try")
	}
	if c.ID == 0 {
		return errors.New("--id is missing: which of --servers this one is, from 1")
	}
	for i, a := range c.Servers {
		c.Servers[i] = strings.TrimSpace(a)
	}
	if err := c.Check(); err != nil {
		return err
	}
	if err := f.monitor(ctx); err != nil {
		return err
	}
	// Everything happens in one goroutine, so more threads would only be woken in turns.
	runtime.GOMAXPROCS(1)
	return endOfServer(server.Run(ctx, *c))
}

// monitor answers health checks at the address of --http, if there is one.
func (f *serveFlags) monitor(ctx context.Context) error {
	if f.http == "" {
		return nil
	}
	f.config.Monitor = &server.Monitor{}
	if err := f.config.Monitor.Listen(ctx, f.http, f.config.TLS, f.config.Log); err != nil {
		return fmt.Errorf("--http: %w", err)
	}
	return nil
}

// endOfServer makes the failure of a log the exit code for a lost write.
func endOfServer(err error) error {
	if errors.Is(err, server.ErrLog) {
		return cli.Exit(cli.ExitUnknown, err)
	}
	return err
}

// serveDev runs three servers until one fails or all are stopped.
func serveDev(ctx context.Context, cmd *cobra.Command, f *serveFlags) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	const n = 3
	if f.port < 1 || f.port+n-1 > 65535 {
		return fmt.Errorf("--port %d: want 1 to %d", f.port, 65535-n+1)
	}
	if err := f.monitor(ctx); err != nil {
		return err
	}
	var sockets [n]net.Listener // All are there before a server looks for the others.
	for i := range n {
		address := fmt.Sprintf("127.0.0.1:%d", f.port+i)
		socket, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		defer socket.Close()
		sockets[i], f.config.Servers = socket, append(f.config.Servers, address)
	}
	ended := make(chan error, n)
	for i := range n {
		c := f.config
		c.ID, c.Data, c.Listener = i+1, filepath.Join(f.config.Data, strconv.Itoa(i+1)), sockets[i]
		go func() { ended <- server.Run(ctx, c) }()
	}
	if _, err := fmt.Fprintf(cmd.OutOrStdout(), "cluster %s, servers %s, logs in %s\n",
		f.config.Cluster, strings.Join(f.config.Servers, ","), f.config.Data); err != nil {
		return err
	}
	var first error
	for range n {
		if err := <-ended; err != nil && first == nil {
			first = err
		}
		cancel()
	}
	return endOfServer(first)
}
