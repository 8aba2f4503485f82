package simtime

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPartitionAndIsolation(t *testing.T) {
	for fault, want := range map[string][]string{
		"isolate a at 1s for 5s":            {"ab", "ac", "ba", "ca"},
		"partition a x | b at 1s for 5s":    {"ab", "ba", "bx", "xb"},
		"partition a | b | c at 1s for 5s":  {"ab", "ac", "ba", "bc", "ca", "cb"},
		"halt c at 1s for 5s":               {"ac", "bc", "cc", "xc"},
		"partition a | b c at 1s for 500ms": nil,
	} {
		simulate(t, 1, []string{fault}, func(t *testing.T, w *World) {
			idle(w, "c")
			w.Client("x", func(ctx context.Context, _ *Host) { <-ctx.Done() })
			time.Sleep(2 * time.Second)
			var down []string
			for _, from := range "abcx" {
				for _, to := range "abcx" {
					if w.Stopped(string(from), string(to)) > 0 {
						down = append(down, string(from)+string(to))
					}
				}
			}
			require.Equal(t, want, down, fault)
		})
	}
}

func TestHeldConnectionIsOvertaken(t *testing.T) {
	simulate(t, 1, []string{"hold a b in send a to b #1 for 3s"}, func(t *testing.T, w *World) {
		a, held, heldPeer := connected(t, w)
		l, err := w.host("b").Listen("tcp", ":81")
		require.NoError(t, err)
		other, err := a.DialContext(t.Context(), "tcp", "b:81")
		require.NoError(t, err)
		otherPeer, err := l.Accept()
		require.NoError(t, err)
		for _, c := range []net.Conn{held, other} {
			_, err = c.Write([]byte("x"))
			require.NoError(t, err)
			require.NoError(t, c.Close())
		}
		for i, c := range []net.Conn{otherPeer, heldPeer} {
			text, err := io.ReadAll(c)
			require.NoError(t, err)
			require.Equal(t, "x", string(text))
			require.Equal(t, time.Duration(i)*3*time.Second, w.Since().Round(time.Second))
		}
		require.Len(t, w.Effective(), 1)
	})
}

// A writer notices a halt at the restart, and a reader by keep-alive.
func TestHaltLeavesConnectionHalfOpen(t *testing.T) {
	for writes, want := range map[bool]time.Duration{true: 4 * time.Second, false: 16 * time.Second} {
		simulate(t, 1, []string{"halt b at 1s for 3s"}, func(t *testing.T, w *World) {
			_, near, _ := connected(t, w)
			time.Sleep(2 * time.Second)
			if writes {
				_, err := near.Write([]byte("x"))
				require.NoError(t, err)
			}
			_, err := near.Read(make([]byte, 1))
			require.ErrorIs(t, err, syscall.ECONNRESET)
			require.Equal(t, want, w.Since().Round(time.Second))
		})
	}
}

func TestOnlyFaultsWithAnEffectCount(t *testing.T) {
	faults := []string{
		"cut a c at 1s for 1s", "reset a c at 1s", "hold a b at 1s for 1s", "crash b at 3s for 2s",
		"crash b at 4s for 1s", "mute b a at 2s for 2s",
	}
	simulate(t, 1, faults, func(t *testing.T, w *World) {
		connected(t, w)
		time.Sleep(10 * time.Second)
		require.Equal(t, "[crash b at 3s for 2s mute b a at 2s for 2s]", fmt.Sprint(w.Effective()))
		require.Equal(t, 5*time.Second, w.Healed())
	})
}

func TestLargeWriteIsPartialAndArrivesInPieces(t *testing.T) {
	simulate(t, 1, nil, func(t *testing.T, w *World) {
		_, near, far := connected(t, w)
		b := make([]byte, 2*window)
		require.NoError(t, near.SetWriteDeadline(time.Now().Add(time.Second)))
		first := make(chan int, 1)
		go func() {
			n, _ := far.Read(make([]byte, window))
			first <- n
		}()
		n, err := near.Write(b)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		read := <-first
		require.LessOrEqual(t, read, maxSegment)
		require.Equal(t, window+read, n)
	})
}

func TestClosedListenerResetsItsBacklog(t *testing.T) {
	simulate(t, 1, nil, func(t *testing.T, w *World) {
		a := idle(w, "a")
		l, err := a.Listen("tcp", ":80")
		require.NoError(t, err)
		c, err := a.DialContext(t.Context(), "tcp", "a:80")
		require.NoError(t, err)
		require.NoError(t, l.Close())
		_, err = c.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ECONNRESET)
		_, err = l.Accept()
		require.ErrorIs(t, err, net.ErrClosed)
		require.ErrorIs(t, l.Close(), net.ErrClosed)
	})
}
