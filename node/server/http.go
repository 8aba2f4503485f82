package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/internal/link"
)

// Monitor serves health checks and metrics for the servers that have it in their Config. The zero
// value is ready to use.
//
//	/healthz  200 while the process runs
//	/readyz   200 if all servers vote, otherwise 503 and the reason
//	/metrics  metrics in the Prometheus text format
type Monitor struct {
	mu      sync.Mutex
	servers []monitored
}

func (m *Monitor) add(s monitored) {
	if m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.servers = append(slices.Clone(m.servers), s) // a request may be reading the old slice
		slices.SortFunc(m.servers, func(a, b monitored) int { return a.id - b.id })
	}
}

// Listen serves HTTP at an address, in the background, until ctx is done. A loopback address serves
// plain HTTP, and any other address requires TLS. Only /metrics then requires a client certificate,
// because Kubernetes probes present none.
func (m *Monitor) Listen(
	ctx context.Context, address string, secure *tls.Config, log *slog.Logger,
) error {
	if err := link.CheckLoopback(address); err == nil {
		secure = nil
	} else if secure == nil {
		return err
	}
	socket, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	m.serve(ctx, socket, secure, log)
	return nil
}

func (m *Monitor) serve(
	ctx context.Context, socket net.Listener, secure *tls.Config, log *slog.Logger,
) {
	if secure != nil {
		secure = secure.Clone()
		secure.ClientAuth = tls.VerifyClientCertIfGiven
		socket = tls.NewListener(socket, secure)
	}
	web := http.Server{
		Handler: m.handler(), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	context.AfterFunc(ctx, func() { web.Close() })
	go web.Serve(socket) //nolint:errcheck // it returns when ctx is done
	log.Info("monitoring", "address", socket.Addr())
}

func (m *Monitor) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "it lives")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if why := m.whyNotReady(); why != "" {
			http.Error(w, why, http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ready")
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && len(r.TLS.VerifiedChains) == 0 {
			http.Error(w, "show a certificate of the cluster's authority", http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		writeMetrics(w, m.all())
	})
	return mux
}

func (m *Monitor) all() []monitored {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.servers
}

// whyNotReady returns the servers that do not vote, with the reasons, or "" if all do.
func (m *Monitor) whyNotReady() string {
	var why []string
	for _, s := range m.all() {
		if now := s.status(); !now.Ready {
			why = append(why, fmt.Sprintf("server %d is not ready: %s", s.id, now.Why))
		}
	}
	if len(m.all()) == 0 {
		return "no server has started yet"
	}
	return strings.Join(why, "\n")
}
