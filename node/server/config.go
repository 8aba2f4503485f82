package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
	"paxoscommit/node/internal/process"
)

// Config describes a server.
type Config struct {
	Cluster string   // 1 to 20 of a-z, 0-9 and -
	ID      int      // its number, from 1
	Servers []string // the addresses of all, in order of their numbers; the count is fixed
	Data    string   // folder of the log
	// New says that the cluster has never worked. A server with an empty folder then waits for a
	// majority of the servers only, and not for all of them. Do not set New later: a server that has
	// lost its folder could meet only servers that do not know it, and would take part.
	New bool
	// Replace says that the folder of this server is lost for good, and that Data, which is empty,
	// takes its place. The other servers must agree. In later starts Replace has no effect.
	Replace bool
	// TLS is for both directions; without it all addresses must be on this machine.
	TLS *tls.Config
	Log *slog.Logger
	// Version is the version of the program, which the server reports in its status.
	Version string
	// Monitor shows how the server is; it may be nil.
	Monitor *Monitor
	// LogSize is how many bytes the log may have until it is compacted; 0 is 1 MiB.
	LogSize int64
	// Keep is how many finished transactions the acceptor remembers; 0 is 100,000.
	Keep int
	// Quiet is how long services must have stopped using ids from before the last replacement until
	// another server can be replaced. 0 is 10 seconds.
	Quiet time.Duration
	// Listener is used in place of the server's own address; it may be nil.
	Listener net.Listener

	// The rest replaces parts of this machine in simulated time, and may be nil.

	// Dial connects to the other servers.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Disk has the logs.
	Disk Disk
	// Random returns a random time below n. The server adds it to timers, and draws sources with it.
	Random func(n time.Duration) time.Duration

	// stillRunningLimit is how long Replace waits while the server to be replaced runs. 0 is a minute.
	stillRunningLimit time.Duration
}

// ErrLog marks the failure of a write to the log. The server has stopped, because it cannot know
// what it has promised.
var ErrLog = membership.ErrLog

// ErrLost means that the server has made promises that are not in its data directory, which is
// empty, stale or replaced. The server must not vote, because two outcomes could then be chosen.
var ErrLost = membership.ErrLost

// Check tells what is wrong with the configuration.
func (c *Config) Check() error {
	if err := link.CheckCluster(c.Cluster); err != nil {
		return err
	}
	if err := link.CheckServers(c.Servers, c.TLS); err != nil {
		return err
	}
	switch n := len(c.Servers); {
	case c.ID < 1 || c.ID > n:
		return fmt.Errorf("server %d: want 1 to %d", c.ID, n)
	case c.Data == "":
		return errors.New("a server needs a folder for its log")
	}
	return nil
}

// TLS reads what Config.TLS needs from PEM files: the certificate of the server, its key, and the
// authority that has signed the certificates of all servers and services.
func TLS(certificate, key, authority string) (*tls.Config, error) {
	return link.TLS(certificate, key, authority)
}

// Disk is where a server keeps its logs, each in a folder of its own.
type Disk interface {
	// Has tells whether there is a log in a folder.
	Has(dir string) bool
	// Open passes the entries of a log to each, and returns the log. identity names the log's owner.
	Open(dir, identity string, each func(entry []byte) error) (Log, error)
}

// Log is what a server writes to.
type Log interface {
	process.Log
	// Frames returns how many syncs have written something since the log was made. An older copy of
	// the log has fewer.
	Frames() uint64
}
