package sqlconn

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func isOpen(conn string) bool { return conn != "" }

// connectIn returns a function that connects after a delay, or fails with err.
func connectIn(delay time.Duration, err error) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		if err := errors.Join(pause(ctx, delay), err); err != nil {
			return "", err
		}
		return "connection", nil
	}
}

// busySlot returns a slot that has no connection when it becomes free, after 4 seconds.
func busySlot(t *testing.T) Slot[string] {
	s := NewSlot[string]()
	_, err := s.Take(t.Context(), isOpen, connectIn(0, nil))
	require.NoError(t, err)
	time.AfterFunc(4*time.Second, func() { s.Put("") })
	return s
}

// The caller has 10 seconds, and its turn comes after 4. Times are in seconds from its call.
func TestAttemptToConnectGetsOneWholeTimeout(t *testing.T) {
	refused := errors.New("refused")
	expired := context.DeadlineExceeded
	for name, c := range map[string]struct {
		takes, cancelAt time.Duration
		fails, wantErr  error
		returns, freeAt time.Duration
		wantLeft        string
	}{
		"in time":      {takes: 1, returns: 5, freeAt: 5, wantLeft: "connection"},
		"refused":      {takes: 1, fails: refused, wantErr: refused, returns: 5, freeAt: 5},
		"late":         {takes: 9, wantErr: expired, returns: 10, freeAt: 13, wantLeft: "connection"},
		"refused late": {takes: 9, fails: refused, wantErr: expired, returns: 10, freeAt: 13},
		"dead host":    {takes: 99, wantErr: expired, returns: 10, freeAt: 14},
		"canceled":     {takes: 9, cancelAt: 6, wantErr: context.Canceled, returns: 6, freeAt: 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, begun := busySlot(t), time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if c.cancelAt > 0 {
				time.AfterFunc(c.cancelAt*time.Second, cancel)
			}
			conn, err := s.Take(ctx, isOpen, connectIn(c.takes*time.Second, c.fails))
			require.Equal(t, c.returns*time.Second, time.Since(begun), name)
			require.ErrorIs(t, err, c.wantErr, name)
			if err == nil {
				s.Put(conn)
			}
			left, err := s.Take(t.Context(), func(string) bool { return true }, nil)
			require.NoError(t, err, name)
			require.Equal(t, c.wantLeft, left, name)
			require.Equal(t, c.freeAt*time.Second, time.Since(begun), name)
		})
	}
}

func TestClearInterruptsOnlyAnAttemptWithoutACaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, begun := busySlot(t), time.Now()
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, _ = s.Take(ctx, isOpen, connectIn(9*time.Second, nil))
		}()
		time.Sleep(5 * time.Second)
		s.Clear(func(conn string) { require.Empty(t, conn) })
		require.Equal(t, 10*time.Second, time.Since(begun))
	})
}

func TestClearEndsALateConnectionOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		s := busySlot(t)
		_, err := s.Take(ctx, isOpen, func(attempt context.Context) (string, error) {
			<-attempt.Done()
			time.Sleep(time.Millisecond)
			return "late", nil
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		for _, want := range []string{"late", ""} {
			s.Clear(func(conn string) { require.Equal(t, want, conn) })
		}
	})
}

func TestCallerLeavesQueueAtItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, begun := busySlot(t), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := s.Take(ctx, isOpen, connectIn(0, nil))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(begun))
	})
}
