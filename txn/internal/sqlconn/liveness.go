package sqlconn

import (
	"database/sql/driver"
	"net"
	"reflect"
	"syscall"
)

// SocketState is the state of an idle connection, as far as it is visible without a round trip.
type SocketState int

// The states of a socket.
const (
	Hidden   SocketState = iota // no socket is accessible, as with some dialers and on Windows
	Quiet                       // nothing has arrived
	Readable                    // the server has sent something, or the connection is closed
)

// Peek returns the state of a connection, which may be nil. It consumes nothing.
func Peek(c net.Conn) (state SocketState) {
	for {
		switch outer := c.(type) {
		case syscall.Conn:
			// Not raw.Read, which would wait for a goroutine of the driver that is reading.
			raw, err := outer.SyscallConn()
			if err == nil && raw.Control(func(fd uintptr) { state = peek(fd) }) != nil {
				return Readable
			}
			return state
		case interface{ NetConn() net.Conn }: // TLS
			c = outer.NetConn()
		default:
			return Hidden
		}
	}
}

// Unwrap returns the underlying connection if a tracing driver, such as otelsql, has wrapped it.
func Unwrap(c driver.Conn) driver.Conn {
	for {
		outer, ok := c.(interface{ Raw() driver.Conn })
		if !ok {
			return c
		}
		c = outer.Raw()
	}
}

// PrivateField reads a field of a driver's struct, for which the driver has no method. It returns
// the zero T if a later version lacks the field, so callers need a slower way for that case.
func PrivateField[T any](pointer any, name string) (value T) {
	owner := reflect.ValueOf(pointer)
	if owner.Kind() != reflect.Pointer || owner.Elem().Kind() != reflect.Struct {
		return value
	}
	if f := owner.Elem().FieldByName(name); f.IsValid() {
		value, _ = reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem().Interface().(T)
	}
	return value
}
