package sqlconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// fakeServer is a connector whose connections know which primary they lead to.
type fakeServer struct {
	primary atomic.Int64
	hang    chan struct{} // if not nil, Connect waits for it and ignores its context
	delay   atomic.Int64  // of Connect, unless its context ends first
}

type fakeConn struct {
	driver.Conn
	primary int64
}

func (s *fakeServer) Driver() driver.Driver { return nil }
func (c *fakeConn) Close() error            { return nil }

func (s *fakeServer) Connect(ctx context.Context) (driver.Conn, error) {
	if s.hang != nil {
		<-s.hang
	}
	if err := pause(ctx, time.Duration(s.delay.Load())); err != nil {
		return nil, err
	}
	return &fakeConn{primary: s.primary.Load()}, nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// usePrimary uses the recovery connection once, and returns where it leads.
func usePrimary(t *testing.T, r Recovery) (primary int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	l, err := r.Acquire(ctx)
	require.NoError(t, err)
	defer r.Release(l, false)
	require.NoError(t, l.Raw(func(c any) error { primary = c.(*fakeConn).primary; return nil }))
	return primary
}

// fill takes n connections, and queues as many requests again. They last until the test ends.
func fill(t *testing.T, pool *sql.DB, n int) {
	for range 2 * n {
		go func() {
			if c, err := pool.Conn(t.Context()); err == nil {
				<-t.Context().Done()
				c.Close()
			}
		}()
	}
	synctest.Wait()
}

// These tests are not parallel, because they share limitMu, and time stands still while a goroutine
// waits for a mutex.

func TestRecoveryConnectionObeysLifetimeOfPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fakeServer{}
		pool := sql.OpenDB(server)
		defer pool.Close()
		pool.SetConnMaxLifetime(time.Second)
		r := NewRecovery(pool, nil)
		defer r.Close()
		require.Zero(t, usePrimary(t, r))
		server.primary.Store(1)
		time.Sleep(leaseTime - time.Millisecond)
		require.Zero(t, usePrimary(t, r))
		time.Sleep(time.Millisecond)
		require.EqualValues(t, 1, usePrimary(t, r))
	})
}

// The first attempt hangs, and later ones take 9 seconds. Each caller has 15 seconds, but behind
// one that times out, only 5 are left when its turn comes.
func TestQueuedCallersOpenASlowRecoveryConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fakeServer{}
		server.delay.Store(int64(time.Hour))
		pool := sql.OpenDB(server)
		defer pool.Close()
		r := NewRecovery(pool, nil)
		defer r.Close()
		isNew := make(chan bool, 20)
		var callers sync.WaitGroup
		for range cap(isNew) {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
				defer cancel()
				if l, err := r.Acquire(ctx); err == nil {
					isNew <- l.IsNew
					r.Release(l, false)
				}
			})
			time.Sleep(5 * time.Second)
			server.delay.Store(int64(9 * time.Second))
		}
		callers.Wait()
		require.Len(t, isNew, cap(isNew)-2, "all but the first two")
		require.True(t, <-isNew, "the first user checks the session that another caller has opened")
		require.False(t, <-isNew)
	})
}

func TestRecoveryKeepsItsConnectionWhilePoolIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := sql.OpenDB(&fakeServer{})
		defer pool.Close()
		pool.SetMaxOpenConns(4)
		r := NewRecovery(pool, nil)
		defer r.Close()
		usePrimary(t, r)
		fill(t, pool, 3)
		time.Sleep(2 * leaseTime)
		begun := time.Now()
		usePrimary(t, r)
		require.Zero(t, time.Since(begun))
		require.Equal(t, 4, pool.Stats().OpenConnections)
	})
}

// Its user then checks again where the connection leads.
func TestExtendedLeaseIsNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := sql.OpenDB(&fakeServer{})
		defer pool.Close()
		pool.SetMaxOpenConns(2)
		r := NewRecovery(pool, nil)
		defer r.Close()
		usePrimary(t, r)
		fill(t, pool, 1)
		time.Sleep(leaseTime)
		l, err := r.Acquire(t.Context())
		require.NoError(t, err)
		defer r.Release(l, false)
		require.True(t, l.IsNew)
	})
}

func TestCloseKeepsModifiedSessionOutOfPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := sql.OpenDB(&fakeServer{})
		defer pool.Close()
		r := NewRecovery(pool, nil)
		l, err := r.Acquire(t.Context())
		require.NoError(t, err)
		l.Modified = true
		r.Release(l, false)
		r.Close()
		synctest.Wait()
		require.Zero(t, pool.Stats().OpenConnections)
	})
}

func TestRecoveryExceedsLimitOfFullPoolBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := sql.OpenDB(&fakeServer{})
		defer pool.Close()
		pool.SetMaxOpenConns(2)
		fill(t, pool, 2)
		for range maxExcess { // clients that share the pool
			r := NewRecovery(pool, nil)
			defer r.Close()
			usePrimary(t, r)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := NewRecovery(pool, nil).Acquire(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, 2, pool.Stats().MaxOpenConnections)
		require.Equal(t, 2+maxExcess, pool.Stats().OpenConnections)
	})
}

func TestRecoveryDoesNotWaitForDriverThatIgnoresContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fakeServer{hang: make(chan struct{})}
		pool := sql.OpenDB(server)
		defer pool.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := NewRecovery(pool, nil).Acquire(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		close(server.hang)
		synctest.Wait()
		require.Zero(t, pool.Stats().InUse, "the late connection goes back to the pool")
	})
}

func TestRecoveryQueuesBeforeItRaisesTheLimitForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := sql.OpenDB(&fakeServer{})
		defer pool.Close()
		pool.SetMaxOpenConns(2)
		fill(t, pool, 2)
		r := NewRecovery(pool, nil)
		defer r.Close()
		begun := time.Now()
		usePrimary(t, r)
		require.Equal(t, 100*time.Millisecond, time.Since(begun))
		time.Sleep(9 * time.Millisecond)
		require.Equal(t, 3, pool.Stats().MaxOpenConnections)
		time.Sleep(2 * time.Millisecond)
		require.Equal(t, 2, pool.Stats().MaxOpenConnections)
	})
}

// The application may close connections, or change the limit, just before it would be raised.
func TestLimitOfPoolWithRoomIsLeftAlone(t *testing.T) {
	pool := sql.OpenDB(&fakeServer{})
	defer pool.Close()
	for limit := range 3 {
		pool.SetMaxOpenConns(limit)
		require.False(t, raiseLimit(pool))
		require.Equal(t, limit, pool.Stats().MaxOpenConnections)
	}
}

func TestReconnectIsAllowedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiter ReconnectLimiter
		for range 2 {
			require.True(t, limiter.Allow())
			time.Sleep(time.Second - time.Millisecond)
			require.False(t, limiter.Allow())
			time.Sleep(2 * time.Millisecond)
		}
	})
}

func TestDedicatedPoolIsComparedUnlessMainPoolIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		main, dedicated := sql.OpenDB(&fakeServer{}), sql.OpenDB(&fakeServer{})
		defer main.Close()
		defer dedicated.Close()
		var text strings.Builder
		log := slog.New(slog.NewTextHandler(&text, nil))
		require.True(t, MustComparePools(NewRecovery(main, dedicated), main, log))
		main.SetMaxOpenConns(1)
		fill(t, main, 1)
		require.False(t, MustComparePools(NewRecovery(main, nil), main, log))
		require.Empty(t, text.String())
		require.False(t, MustComparePools(NewRecovery(main, dedicated), main, log))
		require.Contains(t, text.String(), "main pool is full")
	})
	require.NoError(t, CheckSameDatabase("a", "a"))
	require.ErrorContains(t, CheckSameDatabase("a", "b"), "leads to b, and the main pool to a")
}
