package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"syscall"

	"paxoscommit/txn/internal/private"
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

// LiveConn is pool.Conn, but discards the idle connections of lib/pq that the server has closed.
// The other drivers check their own. lib/pq leaves that to the retries of sql.DB, which a pinned
// connection lacks (mutants pq-begins-on-closed-connection and pq-borrows-closed-connection).
func LiveConn(ctx context.Context, pool *sql.DB) (*sql.Conn, error) {
	for range pool.Stats().OpenConnections {
		conn, err := pool.Conn(ctx)
		if err != nil {
			return nil, err
		}
		if !discardIfClosed(conn) {
			return conn, nil
		}
	}
	return pool.Conn(ctx)
}

// discardIfClosed discards an idle connection of lib/pq if the server has closed it, and reports
// whether conn is gone.
func discardIfClosed(conn *sql.Conn) bool {
	return tryRaw(conn, func(c any) error {
		if Peek(private.PQSocket(Unwrap(c.(driver.Conn)))) == Readable {
			return driver.ErrBadConn // which makes Raw close conn
		}
		return nil
	}) != nil
}
