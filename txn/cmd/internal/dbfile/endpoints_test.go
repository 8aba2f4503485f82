package dbfile

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql/driver"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireDials requires that a connector reaches a socket, which hangs up.
func requireDials(t *testing.T, connector driver.Connector, socket net.Listener) {
	t.Helper()
	accepted := make(chan struct{})
	go func() {
		if conn, err := socket.Accept(); err == nil {
			close(accepted)
			conn.Close()
		}
	}()
	_, err := connector.Connect(t.Context())
	select {
	case <-accepted:
	default:
		require.FailNow(t, "the connector has not reached the socket", "%v", err)
	}
}

func listen(t *testing.T, network, address string) net.Listener {
	socket, err := net.Listen(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	return socket
}

func parse(t *testing.T, address string) Database {
	db, err := parseDatabase(t.Context(), "1 "+address)
	require.NoError(t, err)
	t.Cleanup(func() { db.DB.Close() })
	return db
}

// No dial meets the timeout of the MySQL address. Only the endpoint of the socket is dialed.
func TestEachIPAddressOfHostIsAnEndpoint(t *testing.T) {
	socket := listen(t, "tcp", "127.0.0.1:0")
	_, port, _ := net.SplitHostPort(socket.Addr().String())
	for live, ips := range [][]string{{"127.0.0.1", "::1"}, {"::1", "127.0.0.1"}} {
		lookup := func(context.Context, string) ([]string, error) { return ips, nil }
		maria := parse(t, fmt.Sprintf("app@tcp(db.invalid:%s)/?timeout=1ns", port))
		all, err := mysqlEndpoints(t.Context(), maria.mysql, lookup)
		require.NoError(t, err)
		require.Len(t, all, 2)
		requireDials(t, all[live], socket)
	}
}

func TestUnixSocketIsAnEndpoint(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	socket := listen(t, "unix", path)
	all, err := parse(t, "app@unix("+path+")/").Endpoints(t.Context())
	require.NoError(t, err)
	require.Len(t, all, 1)
	requireDials(t, all[0], socket)
}

func TestPostgresHasEndpointForEachIPAddressOfEachHost(t *testing.T) {
	config := parse(t, "postgres://app@a.invalid,b.invalid/shop?sslmode=prefer").Pool.Config()
	config.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "::1"}, nil
	}
	require.Len(t, postgresEndpoints(t.Context(), config.ConnConfig), 4)
}

// The server asks for the certificate. Later lookups of its name give another address,
// which the endpoint must not dial.
func TestPostgresEndpointKeepsIPAddressAndClientCertificate(t *testing.T) {
	var presented atomic.Bool
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{
		ClientAuth: tls.RequireAnyClientCert, NextProtos: []string{"postgresql"},
		VerifyConnection: func(tls.ConnectionState) error {
			presented.Store(true)
			return errors.New("hanging up")
		},
	}
	server.StartTLS()
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "client.pem")
	require.NoError(t, os.WriteFile(file, slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	), 0o600))

	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	config := parse(t, fmt.Sprintf("postgres://app@db.invalid:%s/shop?sslmode=require"+
		"&sslnegotiation=direct&sslcert=%s&sslkey=%[2]s", port, file)).Pool.Config().ConnConfig
	ip := "127.0.0.1"
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{ip}, nil }
	all := postgresEndpoints(t.Context(), config)
	ip = "::1"
	_, err = all[0].Connect(t.Context())
	require.True(t, presented.Load(), "%v", err)
}
