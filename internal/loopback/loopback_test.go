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

func TestCloseWaitsForCopyOfSocket(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a child inherits no socket")
	}
	p, err := Reserve()
	require.NoError(t, err)
	defer p.Release()
	first, err := Listen(p.Address())
	require.NoError(t, err)
	file, err := first.(listener).Listener.(*net.TCPListener).File()
	require.NoError(t, err)
	child, err := net.FileListener(file)
	require.NoError(t, err)
	defer child.Close()
	require.NoError(t, file.Close())
	go func() {
		for range 3 {
			if conn, err := child.Accept(); err == nil {
				conn.Close()
			}
		}
		child.Close()
	}()

	require.NoError(t, first.Close())
	_, err = net.Dial("tcp", p.Address())
	require.Error(t, err)
	second, err := Listen(p.Address())
	require.NoError(t, err)
	require.Error(t, first.Close(), "it must not wait for the next listener")
	require.NoError(t, second.Close())
}

func TestListenWaitsForItsAddress(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("its error for an address in use is not EADDRINUSE")
	}
	p, err := Reserve()
	require.NoError(t, err)
	defer p.Release()
	first, err := Listen(p.Address())
	require.NoError(t, err)
	time.AfterFunc(50*time.Millisecond, func() { first.(listener).Listener.Close() })
	second, err := Listen(p.Address())
	require.NoError(t, err)
	require.NoError(t, second.Close())
}
