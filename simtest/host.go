package simtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"paxoscommit/internal/simtime"
)

// A Host is the machine of a process, as one life of the process sees it.
type Host struct {
	Name string
	Life int // from 1; each crash begins another one

	sim *simtime.Host
	w   *World
}

// Listen is net.Listen on this host. Only the port of the address matters.
func (h *Host) Listen(network, address string) (net.Listener, error) {
	return h.sim.Listen(network, address)
}

// DialContext is like that of a net.Dialer. The address is the name of a process, and a port. The
// host itself is also called localhost.
func (h *Host) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	to, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if ip := net.ParseIP(to); to == "localhost" || ip != nil && ip.IsLoopback() {
		to = h.Name
	}
	if all := h.w.names(); !slices.Contains(all, to) {
		return nil, fmt.Errorf("dial %s: there is no such host: there are %s", address,
			strings.Join(all, ", "))
	}
	return h.sim.DialContext(ctx, network, net.JoinHostPort(to, port))
}

// Dir returns a folder on the disk of the host. After a crash it has all that the process had
// written. If that is too good to be true, because the process must sync its files, take a Log.
func (h *Host) Dir() string {
	dir, err := h.sim.Dir(h.w.root)
	if err != nil {
		h.w.fail("folder", "%s: %v", h.Name, err)
	}
	return dir
}

// Log opens a log on the disk of the host. After a crash it has all that was synced, and nothing
// else, except that a sync which the crash has cut off may have come to its end.
func (h *Host) Log(name string) *Log {
	file, content := h.sim.OpenLogFile(name)
	return &Log{file, content}
}

// A Log is a file that a process appends to, and reads after a crash.
type Log struct {
	sim    *simtime.File
	before []byte
}

// Read reads what the log had when it was opened, from the beginning.
func (l *Log) Read(b []byte) (int, error) {
	n := copy(b, l.before)
	if l.before = l.before[n:]; n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write appends to the log. All of b survives a crash, or nothing of it.
func (l *Log) Write(b []byte) (int, error) {
	return l.sim.Write(b)
}

// Sync makes durable what was written. It takes no simulated time, so a program may hold a mutex
// meanwhile.
func (l *Log) Sync() error { return l.sim.Sync() }
