//go:build unix

package server

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/loopback"

	"github.com/stretchr/testify/require"
)

// runInProcess runs a server in this process until the test ends.
func (m *machine) runInProcess(monitor *Monitor) {
	socket, err := net.FileListener(m.socket)
	require.NoError(m.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		ended <- Run(ctx, Config{
			Cluster: "shop", ID: m.setup.ID, Servers: m.setup.Servers, Data: m.setup.Data,
			Listener: socket, Log: slog.New(slog.DiscardHandler), Monitor: monitor, Version: "v7",
		})
	}()
	m.t.Cleanup(func() {
		cancel()
		require.NoError(m.t, <-ended)
	})
}

func get(m *Monitor, path string) (int, string) {
	w := httptest.NewRecorder()
	m.handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code, w.Body.String()
}

// eventually waits for a condition, with a limit that allows for a busy machine.
func eventually(t *testing.T, is func() bool) {
	t.Helper()
	require.Eventually(t, is, time.Minute, 10*time.Millisecond)
}

func TestMonitor(t *testing.T) {
	t.Parallel()
	m, all := &Monitor{}, newMachines(t)
	code, text := get(m, "/readyz")
	require.Equal(t, http.StatusServiceUnavailable, code, text)
	all[0].runInProcess(m)
	all[1].runInProcess(m)
	eventually(t, func() bool {
		code, text = get(m, "/readyz")
		return strings.Contains(text, "server 2 is not ready: first start")
	})
	require.Equal(t, http.StatusServiceUnavailable, code)
	eventually(t, func() bool { // server 1 may start after server 2
		_, text = get(m, "/metrics")
		return strings.Contains(text, `paxoscommit_ready{cluster="shop",server="1"} 0`)
	})
	require.NotContains(t, text, "open_transactions", "unknown is not 0")
	code, _ = get(m, "/healthz")
	require.Equal(t, http.StatusOK, code)

	all[2].runInProcess(m)
	eventually(t, func() bool {
		code, text = get(m, "/readyz")
		return code == http.StatusOK
	})
	s := newClient()
	for _, m := range all {
		require.NoError(t, s.dial(t.Context(), m))
	}
	s.awaitRegistration(t, all)
	tx := link.TxOf(uint64(s.IDRange)<<32 | 1)
	s.vote(tx)
	s.await(t, tx, core.MsgCommit)
	for _, line := range []string{
		`ready{cluster="shop",server="1"} 1`, `connected_services{cluster="shop",server="2"} 1`,
		`connected_servers{cluster="shop",server="3"} 2`, `starts_total{cluster="shop",server="1"} 1`,
		`open_transactions{cluster="shop",server="1"} 1`,
	} {
		eventually(t, func() bool {
			_, text = get(m, "/metrics")
			return strings.Contains(text, "\npaxoscommit_"+line+"\n")
		})
	}
	s.done(tx)
	eventually(t, func() bool {
		_, text = get(m, "/metrics")
		return strings.Contains(text, `open_transactions{cluster="shop",server="1"} 0`) &&
			strings.Contains(text, `decided_total{cluster="shop",server="1",outcome="committed"} 1`)
	})
	require.Contains(t, text, `build_info{cluster="shop",server="1",version="v7",goversion="go`)
	require.Regexp(t, `log_sync_duration_seconds_count\{cluster="shop",server="1"\} [1-9]`, text)
	checkMetrics(t, text)
}

// A rollout must not stop the next server while one is down, although the others are ready.
func TestReadinessCanRequireAllPeers(t *testing.T) {
	t.Parallel()
	m, all := &Monitor{}, newMachines(t)
	all[0].runInProcess(m)
	all[1].start()
	all[2].start()
	responds := func(path string, code int, text string) func() bool {
		return func() bool {
			gotCode, gotText := get(m, path)
			return gotCode == code && strings.Contains(gotText, text)
		}
	}
	eventually(t, responds("/readyz?peers=all", http.StatusOK, "ready"))
	all[2].kill()
	eventually(t, responds("/readyz?peers=all", http.StatusServiceUnavailable, "1 of 2 peers"))
	eventually(t, responds("/readyz", http.StatusOK, "ready"))
	require.True(t, responds("/readyz?peers=al", http.StatusBadRequest, "want all")())
}

func TestHistogramIsCumulative(t *testing.T) {
	t.Parallel()
	var h histogram
	for _, d := range []time.Duration{time.Millisecond, 1500 * time.Microsecond, time.Minute} {
		h.observe(d)
	}
	require.Subset(t, h.samples(), []sample{
		{"_bucket", `,le="0.0005"`, 0},
		{"_bucket", `,le="0.001"`, 1},
		{"_bucket", `,le="0.002"`, 2},
		{"_bucket", `,le="8.192"`, 2},
		{"_bucket", `,le="+Inf"`, 3},
		{"_sum", "", 60.0025},
		{"_count", "", 3},
	})
}

// checkMetrics checks the rules of the text format: each name has its help and type once, in front
// of all its lines.
func checkMetrics(t *testing.T, text string) {
	line := regexp.MustCompile(`^([a-z_]+)\{[a-z]+="[^"]*"(,[a-z]+="[^"]*")*\} [\d.]+$`)
	seen, last := map[string]bool{}, ""
	for l := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(l, "# HELP "); ok {
			last, _, _ = strings.Cut(name, " ")
			require.False(t, seen[last], last)
			seen[last] = true
		} else if !strings.HasPrefix(l, "# TYPE "+last+" ") {
			found := line.FindStringSubmatch(strings.TrimSuffix(l, "\n"))
			require.NotNil(t, found, l)
			require.Regexp(t, "^"+last+"(_bucket|_sum|_count)?$", found[1])
		}
	}
	require.GreaterOrEqual(t, len(seen), 14, "a metric may be added, but never removed")
}

// A non-loopback address requires TLS, and /metrics then requires a client certificate.
func TestMonitorNeedsTLS(t *testing.T) {
	t.Parallel()
	m, log := &Monitor{}, slog.New(slog.DiscardHandler)
	require.ErrorContains(t, m.Listen(t.Context(), ":0", nil, log), "without TLS")
	a := newAuthority(t)
	a.sign("server")
	secure, err := TLS(a.file("server.pem"), a.file("server.key"), a.file("ca.pem"))
	require.NoError(t, err)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	m.serve(t.Context(), socket, secure, log)
	for _, c := range []struct {
		path   string
		config *tls.Config
		code   int
	}{
		{"/healthz", &tls.Config{RootCAs: secure.RootCAs}, http.StatusOK},
		{"/metrics", &tls.Config{RootCAs: secure.RootCAs}, http.StatusForbidden},
		{"/metrics", secure, http.StatusOK},
	} {
		client := http.Client{Transport: &http.Transport{TLSClientConfig: c.config}}
		answer, err := client.Get("https://" + socket.Addr().String() + c.path)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, answer.Body)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, c.code, answer.StatusCode, c.path)
	}
}

func TestMonitorListsServersInOrder(t *testing.T) {
	t.Parallel()
	var m Monitor
	for _, id := range []int{2, 3, 1} {
		m.add(monitored{id: id, status: func() link.Status { return link.Status{} }})
	}
	_, text := get(&m, "/readyz")
	require.Regexp(t, `^server 1 .*\nserver 2 .*\nserver 3 `, text)
}

func TestMonitorServesPlainHTTPOnLoopbackUnlessPortIsTaken(t *testing.T) {
	t.Parallel()
	port, err := loopback.Reserve()
	require.NoError(t, err)
	defer port.Release()
	m, log := &Monitor{}, slog.New(slog.DiscardHandler)
	require.NoError(t, m.Listen(t.Context(), port.Address(), &tls.Config{}, log))
	require.ErrorIs(t, m.Listen(t.Context(), port.Address(), nil, log), syscall.EADDRINUSE)
	client := http.Client{Transport: &http.Transport{}, Timeout: time.Minute}
	answer, err := client.Get("http://" + port.Address() + "/healthz")
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, http.StatusOK, answer.StatusCode)
}

func TestMonitorClosesSilentConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		socket, begin := newPipeListener(), time.Now()
		new(Monitor).serve(t.Context(), socket, nil, slog.New(slog.DiscardHandler))
		conn, err := socket.dial(t.Context(), "", "")
		require.NoError(t, err)
		require.NoError(t, conn.SetReadDeadline(begin.Add(time.Hour)))
		_, err = io.Copy(io.Discard, conn)
		require.NoError(t, err)
		require.Equal(t, 5*time.Second, time.Since(begin))
	})
}
