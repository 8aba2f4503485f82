package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"syscall"
)

// HasInput reports, without a round trip, whether the server has sent something on an idle
// connection or has closed it. ok is false if there is no socket to look at, as with some custom
// dialers. It consumes nothing.
func HasInput(c net.Conn) (has, ok bool) {
	for {
		switch outer := c.(type) {
		case syscall.Conn:
			raw, err := outer.SyscallConn()
			if err != nil {
				return false, false
			}
			// Not raw.Read, which would wait for a goroutine of the driver that is reading.
			err = raw.Control(func(fd uintptr) { has, ok = peek(fd) })
			return has || err != nil, ok || err != nil
		case interface{ NetConn() net.Conn }: // TLS
			c = outer.NetConn()
		default:
			return false, false
		}
	}
}

// CheckIdle runs the check with which a driver detects a broken connection in its pool. It is for
// go-sql-driver/mysql, whose check sends nothing and resets nothing.
func CheckIdle(ctx context.Context, c *sql.Conn) error {
	return Raw(c, func(inner driver.Conn) error {
		if resetter, ok := inner.(driver.SessionResetter); ok {
			return resetter.ResetSession(ctx)
		}
		return nil
	})
}
