package loopback

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"
)

// closeTimeout is how long Listen and Close wait for a socket's other holders.
const closeTimeout = time.Minute

// Listen listens on the address of a Port. Once Close has returned, the address refuses
// connections, and one can listen on it again.
//
// A plain listener does not promise that: a child that another test has just forked holds a copy of
// the socket until its exec. Mutant loopback-close-does-not-wait ignores that copy.
//
// Listen waits while the address is in use, because neither Reserve nor Close can exclude every
// other socket.
func Listen(address string) (net.Listener, error) {
	for start := time.Now(); ; time.Sleep(time.Millisecond) {
		socket, err := net.Listen("tcp", address)
		if err == nil {
			return listener{socket}, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(start) > closeTimeout {
			return nil, err
		}
	}
}

type listener struct{ net.Listener }

func (l listener) Close() error {
	if err := l.Listener.Close(); err != nil {
		return err
	}
	for start := time.Now(); l.isOpen(); time.Sleep(time.Millisecond) {
		if time.Since(start) > closeTimeout {
			return fmt.Errorf("%v still accepts connections: another process holds its socket", l.Addr())
		}
	}
	return nil
}

func (l listener) isOpen() bool {
	conn, err := net.DialTimeout("tcp", l.Addr().String(), closeTimeout)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
