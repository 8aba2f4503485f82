//go:build unix

package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

func clientOnly(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
}

func serverOnly(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}

func noHosts(c *x509.Certificate) { c.IPAddresses = nil }

// forLocalhost makes a certificate valid for another host than 127.0.0.1, which the servers use.
func forLocalhost(c *x509.Certificate) { c.IPAddresses, c.DNSNames = nil, []string{"localhost"} }

// moveToLocalhost changes the advertised address of m in its own server list only.
func (m *machine) moveToLocalhost() {
	m.setup.Servers = slices.Clone(m.setup.Servers)
	own := &m.setup.Servers[m.setup.ID-1]
	*own = strings.Replace(*own, "127.0.0.1", "localhost", 1)
}

// startTLS starts a cluster, and waits until it is fully connected.
func startTLS(t *testing.T, a *authority) [3]*machine {
	all := newMachines(t)
	a.sign("server")
	for _, m := range all {
		a.equip(m, "server")
		m.start()
	}
	operator := a.config("operator", clientOnly, noHosts)
	for _, m := range all {
		d := link.Dialer{Address: m.setup.Servers[m.setup.ID-1], TLS: operator}
		eventually(t, func() bool {
			st, err := d.Ask(t.Context(), "shop", 3, link.AskStatus)
			return err == nil && st.Ready && st.Connected == 2
		})
	}
	return all
}

// M12: no request that only a server may make is accepted, although server 3 is down.
func TestClientCertificateCannotActAsServer(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	all := startTLS(t, a)
	all[2].kill()
	all[0].awaitLog(`"not connected to server" cluster=shop server=1 number=3`)
	for name, options := range map[string][]certOption{
		"service":      {clientOnly, noHosts},
		"same-host":    {clientOnly},
		"no-host":      {noHosts},
		"another-host": {forLocalhost},
	} {
		d := link.Dialer{Address: all[0].setup.Servers[0], TLS: a.config(name, options...)}
		for _, h := range []link.Hello{
			{Position: 1 << 40},
			{Replaces: link.MayReplace},
			{Replaces: link.Replaces},
			{Ended: &link.Ended{}},
			{From: 1},
			{NewRanges: []uint32{7}},
		} {
			for _, claimed := range []string{"", all[0].setup.Servers[2], ":7501"} {
				h.Version, h.Oldest, h.Cluster, h.Servers = link.Version, link.Oldest, "shop", 3
				h.Server, h.StoreID, h.Addresses = 3, "OTHER", map[int]string{3: claimed}
				err := exchange(t, &d, h)
				require.ErrorContains(t, err, "certificate is not valid for server 3", "%s: %+v", name, h)
			}
		}
		status := newClient().Hello
		status.Asks = link.AskStatus
		require.NoError(t, exchange(t, &d, status), "operator commands accept any certificate of the CA")
		require.NoError(t, greet(t, all[0], d.TLS), "and so do clients")
	}
	all[2].start()
	all[2].awaitLog("msg=ready")
}

func TestNewAddressIsAcceptedOnlyWhileOldOneIsUnreachable(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	all := startTLS(t, a)
	third := all[2]
	d := link.Dialer{Address: third.setup.Servers[0], TLS: a.config("moved", forLocalhost)}
	for server, step := range map[int]string{1: link.Replaces, 2: link.MayReplace, 3: ""} {
		h := newClient().Hello
		h.Server, h.Replaces, h.Addresses = uint8(server), step, map[int]string{server: "localhost:1"}
		eventually(t, func() bool { return errors.Is(exchange(t, &d, h), link.ErrStillRunning) })
	}

	third.kill() // it moves with its data directory, before its peers get the new list
	third.moveToLocalhost()
	a.equip(third, "moved")
	third.start()
	third.awaitLog("msg=ready")

	third.replace() // the peers record the address of a replacement, and then dial it
	third.awaitLog("msg=ready")
	for _, m := range all[:2] {
		m.awaitLog("connected to server at a new address")
	}
	third.kill()
	third.start()
	third.awaitLog("msg=ready")
}

func TestInvalidOwnCertificateStopsOnlyAReplacement(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	for name, option := range map[string]certOption{
		"client": clientOnly, "server": serverOnly, "another-host": forLocalhost,
	} {
		m := newMachines(t)[0]
		m.setup.Servers, m.setup.Replace = m.setup.Servers[:1], true
		a.sign(name, option)
		a.equip(m, name)
		m.start()
		m.requireNotAdmitted()
		require.Contains(t, m.output(), "nothing was replaced")
		require.NoDirExists(t, m.setup.Data)

		for _, m.setup.Replace = range []bool{false, true} { // no effect the second time
			m.start()
			m.awaitLog("msg=ready")
			require.Contains(t, m.output(), "own certificate is not valid for this server")
			m.kill()
		}
	}
}

// A valid certificate for the old host does not help a replacement that its peers cannot dial.
func TestReplacementMustHoldCertificateForClaimedAddress(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	all := startTLS(t, a)
	all[2].kill()
	h := newClient().Hello
	h.Server, h.StoreID, h.Replaces = 3, "OTHER", link.Replaces
	h.Addresses = map[int]string{3: net.JoinHostPort("localhost", "1")}
	d := link.Dialer{Address: all[0].setup.Servers[0], TLS: a.config("old-host")}
	err := exchange(t, &d, h)
	require.ErrorContains(t, err, "certificate is not valid for server 3 at localhost:1")
}

// acceptTLS returns the server's end of a connection from the holder of a certificate.
func acceptTLS(t *testing.T, own, peer *tls.Config) (l *link.Link) {
	require.NoError(t, verdict(t, func() (err error) {
		near, far := net.Pipe()
		defer far.Close()
		d := link.Dialer{
			Address: "127.0.0.1:1", TLS: peer,
			Net: func(context.Context, string, string) (net.Conn, error) { return near, nil },
		}
		go d.Exchange(t.Context(), &link.Hello{}) //nolint:errcheck // it gets no response
		l, err = link.Accept(tls.Server(far, own))
		return err
	}))
	return l
}

// M12, while server 3 is down. Its certificate is valid either for its listed host or for another.
func TestPeerCertificateMustMatchKnownOrClaimedAddress(t *testing.T) {
	t.Parallel()
	const listed, other = "127.0.0.1:3", "localhost:3"
	a := newAuthority(t)
	own := a.config("server")
	links := map[string]*link.Link{
		listed: acceptTLS(t, own, own), other: acceptTLS(t, own, a.config("moved", forLocalhost)),
	}
	for _, tc := range []struct {
		validFor, announced, claimed, step string
		invalidAt                          string
		warns                              bool
	}{
		{validFor: listed},
		{validFor: listed, announced: other},
		{validFor: listed, claimed: other},
		{validFor: listed, step: link.Replaces},
		{validFor: listed, claimed: listed, step: link.Replaces},
		{validFor: listed, claimed: other, step: link.Replaces, invalidAt: other},
		{validFor: other, invalidAt: listed},
		{validFor: other, announced: other},
		{validFor: other, claimed: other, warns: true},
		{validFor: other, claimed: other, step: link.Replaces},
	} {
		var log strings.Builder
		s := newServer(Config{
			Cluster: "shop", ID: 1, Servers: []string{"127.0.0.1:1", "127.0.0.1:2", listed}, TLS: own,
			Disk: &memoryDisk{}, Log: slog.New(slog.NewTextHandler(&log, nil)),
		})
		require.NoError(t, s.checkOwnCertificate())
		require.NoError(t, s.openMembership(true))
		_, err := s.members.SetAddress(3, tc.announced)
		require.NoError(t, err)
		l := links[tc.validFor]
		l.Hello = link.Hello{Server: 3, Replaces: tc.step, Addresses: map[int]string{3: tc.claimed}}
		if err := s.authenticate(l); tc.invalidAt == "" {
			require.NoError(t, err, "%+v", tc)
		} else {
			require.ErrorContains(t, err, "not valid for server 3 at "+tc.invalidAt, "%+v", tc)
		}
		require.Equal(t, tc.warns, log.Len() > 0, "%+v: %s", tc, &log)
	}
}
