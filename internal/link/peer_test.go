package link

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// Addresses in a pipeNet.
const (
	address1  = "127.0.0.1:1"
	address2  = "127.0.0.1:2"
	address3  = "127.0.0.1:3"
	announced = "127.0.0.1:4"
)

// pipeNet is a network in memory, for use in a synctest bubble.
type pipeNet struct {
	servers map[string]func(*Link) // by address; called once the request has been read

	mu     sync.Mutex
	dialed []string
}

func (n *pipeNet) dial(_ context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dialed = append(n.dialed, address)
	serve := n.servers[address]
	if serve == nil {
		return nil, errors.New(address + " is down")
	}
	client, server := net.Pipe()
	go func() {
		if l, err := Accept(server); err == nil {
			defer l.Close()
			serve(l)
		}
	}()
	return client, nil
}

// attempts returns the addresses that were dialed since the last call.
func (n *pipeNet) attempts() (dialed []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	dialed, n.dialed = n.dialed, nil
	return dialed
}

// respond returns a server of the cluster of hello, which responds with the other fields of h.
func respond(h Hello) func(*Link) {
	own := hello()
	h.Version, h.Oldest, h.Cluster, h.Servers = own.Version, own.Oldest, own.Cluster, own.Servers
	return func(l *Link) {
		if l.Greet(&h) == nil {
			_ = l.Messages(func([]core.Message) {}) // until the client disconnects
		}
	}
}

func exchangeHello(t *testing.T, d *Dialer) error {
	h := hello()
	_, err := d.Exchange(t.Context(), &h)
	return err
}

func TestDialerChecksServerNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{servers: map[string]func(*Link){address2: respond(Hello{Server: 2})}}
		for _, number := range []int{0, 2} {
			require.NoError(t, exchangeHello(t, &Dialer{Address: address2, Number: number, Net: n.dial}))
		}
		err := exchangeHello(t, &Dialer{Address: address2, Number: 3, Net: n.dial})
		require.ErrorIs(t, err, ErrRefused)
		require.ErrorContains(t, err, "this is server 2, not 3")
	})
}

func TestDialerWithoutTLSStaysOnLoopback(t *testing.T) {
	n := &pipeNet{}
	err := exchangeHello(t, &Dialer{Address: "db.example:7501", Net: n.dial})
	require.ErrorContains(t, err, "without TLS only")
	require.Empty(t, n.attempts())
}

func TestDialerFollowsAnnouncedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{}
		d := &Dialer{Address: address1, Moved: &Moved{}, Net: n.dial}
		connect := func(at string, wantAttempts ...string) (logged string) {
			n.servers = map[string]func(*Link){at: respond(Hello{Server: 1})}
			var log strings.Builder
			d.Report(slog.New(slog.NewTextHandler(&log, nil)), exchangeHello(t, d))
			require.Equal(t, wantAttempts, n.attempts())
			return log.String()
		}
		const (
			connected = `level=INFO msg="connected to server"`
			moved     = `level=WARN .*update the server list.* address=` + announced
		)
		require.Regexp(t, connected, connect(address1, address1))
		d.Moved.Set(address1)
		require.Regexp(t, `level=WARN msg="not connected to server"`, connect(announced, address1))

		d.Moved.Set(announced)
		require.Regexp(t, moved, connect(announced, address1, announced))
		require.Regexp(t, moved, connect(announced, announced), "the address that worked comes first")
		require.Contains(t, connect("nowhere", announced, address1),
			address1+" is down; "+announced+" is down")
		require.Regexp(t, connected, connect(address1, announced, address1))
		require.Regexp(t, connected, connect(address1, address1))
	})
}

func TestPeerForwardsOnlyWhileConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := make(chan uint32, 10)
		n := &pipeNet{servers: map[string]func(*Link){address1: func(l *Link) {
			h := hello()
			if l.Greet(&h) == nil {
				_ = l.Messages(func(list []core.Message) { received <- list[0].Tx.Seq })
			}
		}}}
		var p Peer
		send := func(seq uint32) {
			p.Put(&votes(seq)[0], false)
			synctest.Wait()
			p.Ask(votes(seq + 1))
			synctest.Wait()
			p.Ask(votes(seq + 2))
			p.Answered()
			synctest.Wait()
		}
		send(1)
		go p.Dial(t.Context(), &Dialer{Address: address1, Greet: hello, Net: n.dial})
		synctest.Wait()
		send(4)
		require.Len(t, received, 3)
		require.Equal(t, []uint32{4, 5, 6}, []uint32{<-received, <-received, <-received})
	})
}

// A rejection does not go away by itself, so it is retried less often than a server that is down.
func TestReconnectInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{servers: map[string]func(*Link){address2: respond(Hello{Refused: "no"})}}
		for address, want := range map[string]int{address1: 11, address2: 2} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second-time.Millisecond)
			new(Peer).Dial(ctx, &Dialer{Address: address, Greet: hello, Net: n.dial})
			cancel()
			require.Len(t, n.attempts(), want)
		}
	})
}

// Certificate errors are rejections. No text has a local port or the current time.
func TestConnectionErrorsAreExplained(t *testing.T) {
	cert := &x509.Certificate{
		NotBefore: time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC),
		NotAfter:  time.Date(2021, 1, 2, 0, 0, 0, 0, time.UTC),
	}
	local, remote := &net.TCPAddr{Port: 40000}, &net.TCPAddr{Port: 7501}
	cause := errors.New("cause")
	for _, c := range []struct {
		err     error
		want    string
		refused bool
	}{
		{x509.UnknownAuthorityError{}, "signed by an unknown CA", true},
		{
			x509.CertificateInvalidError{Cert: cert, Reason: x509.Expired, Detail: "current time"},
			`\(valid from 2020-01-02 00:00:00 to 2021-01-02 00:00:00\)$`, true,
		},
		{x509.CertificateInvalidError{Cert: cert, Reason: x509.IncompatibleUsage}, "key usage", false},
		{&net.OpError{Op: "remote error", Err: cause}, "rejected this side's certificate", true},
		{&net.OpError{Op: "read", Source: local, Addr: remote, Err: cause}, "^cause$", false},
		{&net.OpError{Op: "dial", Addr: remote, Err: cause}, "^dial :7501: cause$", false},
		{io.EOF, "the server closed the connection", false},
		{cause, "^cause$", false},
	} {
		err := explain(c.err)
		require.Regexp(t, c.want, err.Error())
		require.Equal(t, c.refused, errors.Is(err, ErrRefused), err)
	}
}

// Otherwise the last log message would say "connected" during the second outage.
func TestSameErrorIsReportedAgainAfterReconnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{servers: map[string]func(*Link){address1: respond(Hello{Server: 1})}}
		changes := make(chan error, 10)
		var p Peer
		go p.Dial(t.Context(), &Dialer{
			Address: address1, Greet: hello, Net: n.dial, Changed: func(err error) { changes <- err },
		})
		require.NoError(t, <-changes)
		for range 3 {
			synctest.Wait()
			p.link.Load().Close()
			require.Error(t, <-changes)
			require.NoError(t, <-changes)
		}
	})
}
