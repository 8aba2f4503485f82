package sqlconn

import (
	"context"
	"database/sql"
	"errors"
	"time"
)

// ErrNoSpare means that the application needs all connections of its pool.
var ErrNoSpare = errors.New("the pool has no connection to spare")

// yieldTime is how soon WithSpare notices a waiting request.
const yieldTime = 10 * time.Millisecond

// WithSpare calls f with a connection that the application does not need. It cancels the context of
// f as soon as a request has to wait for a connection.
func WithSpare(ctx context.Context, pool *sql.DB, f func(context.Context, *sql.Conn) error) error {
	waits := pool.Stats().WaitCount
	if IsFull(pool) {
		return ErrNoSpare
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for pool.Stats().WaitCount == waits {
			select {
			case <-ctx.Done():
				return
			case <-time.After(yieldTime):
			}
		}
		cancel(ErrNoSpare)
	}()
	conn, err := LiveConn(ctx, pool)
	if err == nil {
		defer conn.Close()
		err = f(ctx, conn)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
