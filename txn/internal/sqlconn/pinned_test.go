package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Discard closes in the background, so each round races with that close.
func TestUseAfterDiscardReturnsErrConnDone(t *testing.T) {
	pool := sql.OpenDB(&fakeServer{})
	defer pool.Close()
	for range 1000 {
		c, err := pool.Conn(t.Context())
		require.NoError(t, err)
		Discard(c)
		Discard(c)
		for err == nil {
			err = Raw(c, func(driver.Conn) error { return nil })
		}
		require.ErrorIs(t, err, sql.ErrConnDone)
	}
}

// A zero sql.Conn is in the state that such a close leaves: it looks open, and has no connection.
func TestHalfClosedConnectionReturnsErrConnDone(t *testing.T) {
	require.ErrorIs(t, Raw(new(sql.Conn), func(driver.Conn) error { return nil }), sql.ErrConnDone)
}

func TestRawPassesOnPanicOfItsFunction(t *testing.T) {
	pool := sql.OpenDB(&fakeServer{})
	defer pool.Close()
	c, err := pool.Conn(t.Context())
	require.NoError(t, err)
	require.PanicsWithValue(t, "in the driver", func() {
		_ = Raw(c, func(driver.Conn) error { panic("in the driver") })
	})
}

type validatedConn struct {
	driver.Conn
	isValid bool
}

func (c *validatedConn) IsValid() bool { return c.isValid }
func (c *validatedConn) Close() error  { c.isValid = false; return nil }

func TestEvictReportsWhetherConnectionWasUsable(t *testing.T) {
	c := &validatedConn{isValid: true}
	require.True(t, Evict(c))
	require.False(t, Evict(c), "it is closed")
	require.True(t, Evict(&fakeConn{}), "the driver cannot tell")
}

func TestSocketIsClosedIfDriverIgnoresContextForASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for late, want := range map[time.Duration]bool{-time.Millisecond: false, time.Millisecond: true} {
			isClosed := false
			stop := WatchContext(ctx, func() { isClosed = true })
			time.Sleep(time.Second + late)
			stop()
			require.Equal(t, want, isClosed)
		}
		require.ErrorIs(t, explainInterrupt(ctx, net.ErrClosed), context.Canceled)
		require.NoError(t, explainInterrupt(ctx, nil), "the statement has succeeded in time")
		require.Equal(t, net.ErrClosed, explainInterrupt(t.Context(), net.ErrClosed))
	})
}
