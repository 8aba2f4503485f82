package nettest_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"golang.org/x/net/http2"

	"paxoscommit/examples/simtest/libraries/campaign"
	"paxoscommit/simtest"
)

// The Transport of golang.org/x/net wraps that of net/http, which the overlay clones for each
// process.
func TestHostsThatShareHTTP2TransportEachKeepOneConnection(t *testing.T) {
	campaign.SkipWithoutOverlay(t)
	simtest.Replay(t, func(t *testing.T) {
		simtest.Check(t, simtest.Options{RedirectNet: true}, shareTransport)
	}, "", "seed 1 on 2100-01-31+0s format 2; every request")
}

//nolint:staticcheck // the deprecated Transport is under test, because services still use it
func shareTransport(w *simtest.World) {
	client := &http.Client{Transport: &http2.Transport{
		AllowHTTP: true,
		DialTLSContext: func(ctx context.Context, network, to string, _ *tls.Config) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, to)
		},
	}}
	w.Process("server", serveRemoteAddress)
	owners := map[string]string{} // the host of each connection, by its address
	requests := 0
	w.Process("judge", func(ctx context.Context, _ *simtest.Host) error {
		time.Sleep(time.Second)
		assert.Equal(w, 6, requests, "requests on a reused connection")
		<-ctx.Done()
		return nil
	})
	for i, name := range []string{"a", "b"} {
		w.Process(name, func(ctx context.Context, _ *simtest.Host) error {
			time.Sleep(time.Duration(1+i) * 100 * time.Millisecond)
			first := remoteAddress(w, client)
			assert.NotContains(w, owners, first)
			owners[first] = name
			for range 3 {
				time.Sleep(200 * time.Millisecond)
				assert.Equal(w, first, remoteAddress(w, client))
				requests++
			}
			<-ctx.Done()
			return nil
		})
	}
}

func remoteAddress(w *simtest.World, client *http.Client) string {
	response, err := client.Get("http://server")
	if !assert.NoError(w, err) {
		return ""
	}
	defer response.Body.Close()
	address, err := io.ReadAll(response.Body)
	assert.NoError(w, err)
	return string(address)
}

func serveRemoteAddress(ctx context.Context, _ *simtest.Host) error {
	server := &http.Server{
		Protocols: new(http.Protocols),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.RemoteAddr)
		}),
	}
	server.Protocols.SetUnencryptedHTTP2(true)
	context.AfterFunc(ctx, func() { server.Close() })
	return server.ListenAndServe()
}
