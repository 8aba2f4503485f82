package postgres

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

// pgxGate is for pgx what sqlconn.Gate is for database/sql.
//
// Invariant T11: every call of every handle holds mu and has seen that the gate is not sealed.
// Otherwise a deferred Rollback of a nested transaction could run in the transaction of the pool's
// next user (mutant pgx-gate-stays-open).
type pgxGate struct {
	socket   io.Closer
	mu       sync.Mutex
	sealed   atomic.Bool
	rejected atomic.Bool // a call was made after Seal
}

// ErrConnBusy is returned for a call on a branch while another call is running.
var ErrConnBusy = errors.New("txn: conn busy: another call of this branch is running")

// enter takes mu. Like pgx, it rejects a call while another is running. It must not wait, because
// the call may come from a callback of the running one.
func (g *pgxGate) enter() error {
	locked := g.mu.TryLock()
	switch {
	case g.sealed.Load():
		if locked {
			g.mu.Unlock()
		}
		g.rejected.Store(true)
		return pgx.ErrTxClosed
	case !locked:
		return ErrConnBusy
	}
	return nil
}

// Seal rejects new calls, and waits for the running one. If ctx ends first, it closes the socket.
func (g *pgxGate) Seal(ctx context.Context) error {
	first := !g.sealed.Swap(true)
	if !g.mu.TryLock() {
		if first {
			closed := make(chan struct{})
			stop := context.AfterFunc(ctx, func() { g.socket.Close(); close(closed) })
			defer func() {
				if !stop() {
					<-closed // otherwise it could hit the pool's next user
				}
			}()
		}
		g.mu.Lock()
	}
	g.mu.Unlock()
	return nil
}
