package loopback

import (
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPortIsTakenWhileReservedOrInUse(t *testing.T) {
	p, err := Reserve()
	require.NoError(t, err)
	rival := &Port{Number: p.Number}
	require.Error(t, rival.take(), "reserved")

	server, err := net.Listen("tcp", p.Address())
	require.NoError(t, err)
	p.Release()
	require.Error(t, rival.take(), "in use")

	require.NoError(t, server.Close())
	require.NoError(t, rival.take())
	rival.Release()
}

// Only systems without SOCK_CLOEXEC, such as macOS, can fail this test: see probeTCP.
func TestReserveDoesNotDeadlockWithFork(t *testing.T) {
	go func() {
		for t.Context().Err() == nil {
			syscall.ForkLock.Lock()
			runtime.Gosched()
			syscall.ForkLock.Unlock()
		}
	}()
	done := make(chan error, 1)
	go func() {
		defer close(done)
		for range 200 {
			p, err := Reserve()
			if err != nil {
				done <- err
				return
			}
			p.Release()
		}
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		t.Fatal("Reserve and a fork wait for each other")
	}
}
