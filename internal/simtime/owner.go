package simtime

import (
	"context"
	"net"
	"runtime"
	"time"
)

// hooks are the functions that the overlay adds to the runtime, or nil. With them a goroutine has
// an owner, which it passes on through go, time.AfterFunc and context.AfterFunc.
var hooks, _ = any(new(runtime.Frames)).(interface {
	SimNew(host any) (owner any)
	SimOwner() (owner, host any)     // of this goroutine
	SimEnter(owner any)              // gives this goroutine to an owner, or to none
	SimPause(owner any, delta int32) // while the sum is positive, its goroutines do not wake up
	SimWake(owner any) bool          // runs a random one of those that a pause has held, if any
	SimYield()                       // blocks while the owner of this goroutine is paused
	SimShift(ns int64)               // see ShiftRandom
})

// HasOwners reports whether the overlay is active that Host.Own, Redirect and pauses need.
func HasOwners() bool { return hooks != nil }

// Own gives this goroutine and its descendants to h. [Caller] then returns the tag to them.
func (h *Host) Own(tag any) {
	if hooks != nil {
		h.tag = tag
		hooks.SimEnter(h.owner)
		hooks.SimYield()
	}
}

// Caller returns the tag of the host that owns this goroutine, or nil.
func Caller() any {
	if h := callingHost(); h != nil {
		return h.tag
	}
	return nil
}

func callingHost() *Host {
	if hooks == nil {
		return nil
	}
	_, host := hooks.SimOwner()
	h, _ := host.(*Host)
	return h
}

// disown makes the goroutines and timers that the caller starts the simulator's, so that no pause
// delays them.
func disown() (restore func()) {
	if hooks == nil {
		return func() {}
	}
	owner, _ := hooks.SimOwner()
	hooks.SimEnter(nil)
	return func() { hooks.SimEnter(owner) }
}

// afterFunc is time.AfterFunc for the simulator's own work.
func afterFunc(d time.Duration, f func()) *time.Timer {
	defer disown()()
	return time.AfterFunc(d, f)
}

// A Network takes the place of the operating system in package net.
type Network interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
	Listen(network, address string) (net.Listener, error)
	LookupIP(name string) (net.IP, error)
	// RefuseSocket returns the error of any other call that would open a socket.
	RefuseSocket(network string) error
}

// Redirect makes package net use n, in all goroutines and until the program exits. It requires
// HasOwners.
func Redirect(n Network) {
	any(new(net.Resolver)).(interface{ SimRedirect(any) }).SimRedirect(n)
}
