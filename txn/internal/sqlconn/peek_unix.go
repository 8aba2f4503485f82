//go:build unix

package sqlconn

import (
	"errors"
	"syscall"
)

// peek does not wait, because Go's sockets are non-blocking.
func peek(fd uintptr) SocketState {
	_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
	if errors.Is(err, syscall.EAGAIN) {
		return Quiet
	}
	return Readable
}
