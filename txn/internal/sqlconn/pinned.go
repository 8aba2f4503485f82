package sqlconn

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"net"
	"time"
)

// Raw calls f with the driver's connection, and hides the error of f from database/sql. After
// ErrBadConn a *sql.Conn would close itself, and wait forever for rows that are open on it.
func Raw(c *sql.Conn, f func(driver.Conn) error) (err error) {
	done := tryRaw(c, func(inner any) error { err = f(inner.(driver.Conn)); return nil })
	return cmp.Or(done, err)
}

// tryRaw is c.Raw for a connection that another goroutine may be closing, as Discard's does.
// database/sql checks that c is open before it takes the lock, and dereferences nil if the close
// comes in between. A panic of f is not recovered.
func tryRaw(c *sql.Conn, f func(any) error) (err error) {
	entered := false
	defer func() {
		if !entered && recover() != nil {
			err = sql.ErrConnDone
		}
	}()
	return c.Raw(func(inner any) error {
		entered = true
		return f(inner)
	})
}

// Exec runs a statement without arguments on a pinned connection. Unlike c.ExecContext it never
// waits for the application's rows, and never releases the connection: its owner does that.
func Exec(ctx context.Context, c *sql.Conn, query string) (result driver.Result, err error) {
	err = Raw(c, func(inner driver.Conn) (err error) {
		result, err = exec(ctx, inner, query)
		return err
	})
	return result, err
}

// QueryInt is Exec for a query whose first row ends with an integer.
func QueryInt(ctx context.Context, c *sql.Conn, query string) (int64, error) {
	var n sql.NullInt64
	err := Raw(c, func(inner driver.Conn) (err error) {
		var r driver.Rows
		if queryer, ok := inner.(driver.QueryerContext); ok {
			r, err = queryer.QueryContext(ctx, query, nil)
		} else {
			var s driver.Stmt
			if s, err = prepare(ctx, inner, query); err == nil {
				defer s.Close()
				r, err = queryStmt(ctx, s, nil)
			}
		}
		if err != nil {
			return err
		}
		defer r.Close()
		row := make([]driver.Value, len(r.Columns()))
		if err = r.Next(row); err != nil {
			return err
		}
		return n.Scan(row[len(row)-1])
	})
	return n.Int64, err
}

// Discard closes a connection, which then does not go back to the pool. It may be called again.
// Afterwards use c only through this package, because its own methods can panic: see tryRaw.
func Discard(c *sql.Conn) {
	_ = Raw(c, driver.Conn.Close) // fails if it is closed already
	// In a goroutine, because this waits for rows that the application has open on c.
	go tryRaw(c, func(any) error { return driver.ErrBadConn })
}

// Evict closes a driver connection that went back to its pool inside a transaction. It cannot take
// the lock of database/sql. A request that has the connection fails, which is better than letting
// its statements join that transaction. Evict reports whether the connection was still usable.
func Evict(c driver.Conn) (wasUsable bool) {
	if v, ok := c.(driver.Validator); ok && !v.IsValid() {
		return false
	}
	_ = c.Close()
	if pinger, ok := c.(driver.Pinger); ok {
		_ = pinger.Ping(context.Background()) // fails, so that lib/pq tells the pool that it is closed
	}
	return true
}

// cancelTime is the time allowed for a driver to return after its context has ended.
const cancelTime = time.Second

// WatchContext calls closeSocket unless stop is called within cancelTime after ctx ends. It is for
// lib/pq, which only sends a cancel request and keeps waiting for a server that may have vanished.
// closeSocket is nil for drivers that obey their context.
func WatchContext(ctx context.Context, closeSocket func()) (stop func()) {
	if closeSocket == nil {
		return func() {}
	}
	stopped, returned := make(chan struct{}), make(chan struct{})
	unlink := context.AfterFunc(ctx, func() {
		defer close(returned)
		select {
		case <-stopped:
		case <-time.After(cancelTime):
			closeSocket()
		}
	})
	return func() {
		if !unlink() {
			close(stopped)
			<-returned
		}
	}
}

// explainInterrupt adds the context's error if WatchContext has closed the socket.
func explainInterrupt(ctx context.Context, err error) error {
	if errors.Is(err, net.ErrClosed) && ctx.Err() != nil {
		return errors.Join(ctx.Err(), err)
	}
	return err
}

// The functions below fall back to the methods without a context, as database/sql does. COPY in
// lib/pq needs that, and so do some drivers that wrap another.

func exec(ctx context.Context, c driver.Conn, query string) (driver.Result, error) {
	if execer, ok := c.(driver.ExecerContext); ok {
		return execer.ExecContext(ctx, query, nil)
	}
	s, err := prepare(ctx, c, query)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return execStmt(ctx, s, nil)
}

func prepare(ctx context.Context, c driver.Conn, query string) (driver.Stmt, error) {
	if preparer, ok := c.(driver.ConnPrepareContext); ok {
		return preparer.PrepareContext(ctx, query)
	}
	return c.Prepare(query)
}

func execStmt(ctx context.Context, s driver.Stmt, args []driver.NamedValue) (driver.Result, error) {
	if execer, ok := s.(driver.StmtExecContext); ok {
		return execer.ExecContext(ctx, args)
	}
	return s.Exec(positional(args)) //nolint:staticcheck // see above
}

func queryStmt(ctx context.Context, s driver.Stmt, args []driver.NamedValue) (driver.Rows, error) {
	if queryer, ok := s.(driver.StmtQueryContext); ok {
		return queryer.QueryContext(ctx, args)
	}
	return s.Query(positional(args)) //nolint:staticcheck // see above
}

func positional(args []driver.NamedValue) []driver.Value {
	values := make([]driver.Value, len(args))
	for i, arg := range args {
		values[i] = arg.Value
	}
	return values
}
