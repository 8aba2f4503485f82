package simtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"paxoscommit/internal/simtime"
)

// redirect is what package net calls under Options.RedirectNet. It applies to the whole child
// process, so that a goroutine without a host gets an error, and not the real network.
type redirect struct{ w *World }

var errNoHost = errors.New("simtest: this goroutine belongs to no host, so Options.RedirectNet " +
	"cannot serve it: start it in the function of a process or client")

func (redirect) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if h, ok := simtime.Caller().(*Host); ok {
		return h.DialContext(ctx, network, address)
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: errNoHost}
}

func (redirect) Listen(network, address string) (net.Listener, error) {
	if h, ok := simtime.Caller().(*Host); ok {
		return h.Listen(network, address)
	}
	return nil, &net.OpError{Op: "listen", Net: network, Err: errNoHost}
}

func (redirect) RefuseSocket(network string) error {
	if strings.HasPrefix(network, "tcp") {
		return errors.New("simtest: " + noTCPTypes)
	}
	return fmt.Errorf(`simtest: network %s: only TCP is simulated; use "tcp"`, network)
}

const noTCPTypes = "*net.TCPConn and *net.TCPListener cannot be simulated: use the interfaces " +
	"that net.Dial and net.Listen return"

func (r redirect) LookupIP(name string) (net.IP, error) {
	name = strings.TrimSuffix(name, ".")
	if name == "localhost" {
		return net.IPv4(127, 0, 0, 1), nil
	}
	if simtime.Caller() == nil {
		return nil, &net.DNSError{Name: name, Err: errNoHost.Error()}
	}
	if ip := r.w.ipOf(name); ip != nil {
		return ip, nil
	}
	return nil, r.w.noSuchHost(name)
}

// ipOf returns the IP address of a host, or nil if there is no such host. Hosts that are not named
// by an address are numbered from 10.255.0.1, in the order of their declaration.
func (w *World) ipOf(name string) net.IP {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := netip.AddrFrom4([4]byte{10, 255, 0, 0})
	for _, host := range w.declared {
		next = next.Next()
		for slices.Contains(w.declared, next.String()) {
			next = next.Next()
		}
		if host != name {
			continue
		}
		if ip := net.ParseIP(name); ip != nil {
			return ip
		}
		return next.AsSlice()
	}
	return nil
}

// resolve returns the name of the host that h reaches under a name or an IP address.
func (h *Host) resolve(to string) (string, error) {
	ip, all := net.ParseIP(to), h.w.names()
	switch {
	case to == "", to == "localhost", ip.IsLoopback():
		return h.Name, nil
	case slices.Contains(all, to):
		return to, nil
	case !h.w.options.RedirectNet:
		return "", h.w.noSuchHost(to)
	case ip.IsUnspecified():
		return h.Name, nil
	}
	for _, name := range all {
		if to == name+"." || ip.Equal(h.w.ipOf(name)) {
			return name, nil
		}
	}
	return "", h.w.noSuchHost(to)
}

func (w *World) noSuchHost(name string) error {
	return &net.DNSError{
		Name: name, IsNotFound: true, Err: "no such host; the hosts are " + strings.Join(w.names(), ", "),
	}
}

// rejectSharing fails a run in which a host writes to the connection of another. It could cross a
// partition that way, or suffer from the other's crash.
func (w *World) rejectSharing(user, owner string) {
	w.fail(ruleSetup, "%s wrote to a connection of %s, which real hosts cannot do. Look for a "+
		"connection pool in a package variable, and give each process its own.", user, owner)
}
