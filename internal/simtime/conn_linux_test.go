package simtime

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var scripts = flag.Int("scripts", 200, "random scripts in each differential test")

// connOp is a call on one end of a connection.
type connOp struct {
	end  int
	name string
	size int
}

func drawConnScript(seed uint64) (script []connOp) {
	r := rand.New(rand.NewPCG(seed, 0))
	names := []string{
		"write", "write", "write", "write", "read", "read", "read", "read", "closeWrite", "close",
		"expireRead", "expireWrite", "clearDeadlines",
	}
	for range 14 {
		size := []int{0, 1, 3, 100, 2000}[r.IntN(5)]
		script = append(script, connOp{r.IntN(2), names[r.IntN(len(names))], size})
	}
	return script
}

func errorClass(err error) string {
	for _, known := range []error{nil, io.EOF, net.ErrClosed, os.ErrClosed, os.ErrDeadlineExceeded} {
		if errors.Is(err, known) {
			return fmt.Sprint(known)
		}
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	return "other"
}

// runConnScript returns the result of each call. After each one, settle lets all packets arrive.
// A read is replaced by "blocks" if ready says that it would.
func runConnScript(
	script []connOp, ends [2]net.Conn, settle func(), ready func(net.Conn) bool,
) (results []string) {
	var expired [2]bool
	past := time.Unix(1, 0)
	for i, op := range script {
		c, b := ends[op.end], slices.Repeat([]byte{byte('a' + i)}, op.size)
		n, err := 0, error(nil)
		switch op.name {
		case "write":
			n, err = c.Write(b)
		case "read":
			if op.size > 0 && !expired[op.end] && !ready(c) {
				results = append(results, fmt.Sprint(op, " blocks"))
				continue
			}
			n, err = c.Read(b)
		case "closeWrite":
			err = c.(interface{ CloseWrite() error }).CloseWrite()
		case "close":
			err = c.Close()
		case "kill":
			err = kill(c)
		case "expireRead":
			err, expired[op.end] = c.SetReadDeadline(past), true
		case "expireWrite":
			err = c.SetWriteDeadline(past)
		case "clearDeadlines":
			err, expired[op.end] = c.SetDeadline(time.Time{}), false
		}
		results = append(results,
			fmt.Sprintf("%v %d %q %s", op, n, slices.Compact(b[:n]), errorClass(err)))
		settle()
	}
	return results
}

// runOnLoopback runs a script on a real connection.
func runOnLoopback(t *testing.T, l net.Listener, script []connOp, pause time.Duration) []string {
	near, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer near.Close()
	far, err := l.Accept()
	require.NoError(t, err)
	defer far.Close()
	ready := func(c net.Conn) bool {
		raw, err := c.(*net.TCPConn).SyscallConn()
		require.NoError(t, err)
		readable := true // a closed connection does not block
		_ = raw.Control(func(fd uintptr) {
			poll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
			require.NoError(t, err)
			defer syscall.Close(poll)
			events := []syscall.EpollEvent{{Events: syscall.EPOLLIN}}
			require.NoError(t, syscall.EpollCtl(poll, syscall.EPOLL_CTL_ADD, int(fd), &events[0]))
			n, _ := syscall.EpollWait(poll, events, 0)
			readable = n > 0
		})
		return readable
	}
	return runConnScript(script, [2]net.Conn{near, far}, func() { time.Sleep(pause) }, ready)
}

// compareWithLoopback runs n scripts on a loopback connection and on a simulated one. It returns
// all their results.
func compareWithLoopback(t *testing.T, n int, draw func(seed uint64) []connOp) (seen string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	for seed := range uint64(n) {
		script := draw(seed)
		var got []string
		simulate(t, seed, nil, func(t *testing.T, w *World) {
			_, near, far := connected(t, w)
			got = runConnScript(script, [2]net.Conn{near, far}, func() { time.Sleep(time.Second) },
				func(c net.Conn) bool {
					s := c.(*conn)
					s.mu.Lock()
					defer s.mu.Unlock()
					return s.closed || len(s.received) > 0 || s.finReceived || s.rstReceived
				})
		})
		// Loopback delivers during the system call, unless the kernel is busy. Then it needs a pause.
		want := runOnLoopback(t, l, script, 0)
		for pause := time.Millisecond; pause < 2*time.Second && !slices.Equal(want, got); pause *= 10 {
			want = runOnLoopback(t, l, script, pause)
		}
		require.Equal(t, want, got, "seed %d", seed)
		seen += fmt.Sprint(want)
	}
	return seen
}

func TestConnMatchesLinux(t *testing.T) {
	seen := compareWithLoopback(t, *scripts, drawConnScript)
	for _, result := range []any{
		syscall.EPIPE, syscall.ECONNRESET, syscall.ENOTCONN, io.EOF, net.ErrClosed,
		os.ErrDeadlineExceeded, "blocks",
	} {
		require.Contains(t, seen, fmt.Sprint(result))
	}
}

// kill crashes the process that owns a socket. A real socket first moves to a child process.
func kill(socket io.Closer) error {
	if c, ok := socket.(*conn); ok {
		c.host.w.Begin(Fault{Kind: "crash", Who: []string{c.host.Name}, For: time.Second})
		return nil
	}
	file, err := socket.(interface{ File() (*os.File, error) }).File()
	if err != nil {
		return err
	}
	child := exec.Command("sleep", "60")
	child.ExtraFiles = []*os.File{file}
	if err := child.Start(); err != nil {
		return err
	}
	defer child.Wait()
	return errors.Join(file.Close(), socket.Close(), child.Process.Kill())
}

// After random calls, one end is killed, and the other one continues.
func TestCrashMatchesLinux(t *testing.T) {
	seen := compareWithLoopback(t, *scripts/2, func(seed uint64) []connOp {
		script := slices.DeleteFunc(drawConnScript(seed), func(op connOp) bool {
			return op.name == "close"
		})
		victim, at := int(seed%2), len(script)/2
		for i := at; i < len(script); i++ {
			script[i].end = 1 - victim
		}
		return slices.Insert(script, at, connOp{end: victim, name: "kill"})
	})
	for _, result := range []error{io.EOF, syscall.ECONNRESET} {
		require.Regexp(t, `kill 0} 0 "" <nil> {. read \d+} 0 "" `+result.Error(), seen)
	}
}

func TestCrashBeforeAcceptMatchesLinux(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, kill(l))
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err = io.ReadAll(c)
	require.ErrorIs(t, err, syscall.ECONNRESET)

	simulate(t, 1, []string{"crash b at 1s"}, func(t *testing.T, w *World) {
		_, err := idle(w, "b").Listen("tcp", ":80")
		require.NoError(t, err)
		c, err := idle(w, "a").DialContext(t.Context(), "tcp", "b:80")
		require.NoError(t, err)
		_, err = io.ReadAll(c)
		require.ErrorIs(t, err, syscall.ECONNRESET)
	})
}
