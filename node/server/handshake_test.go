//go:build unix

package server

import (
	"crypto/x509"
	"os"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// helloOf returns a request of a server with an unknown store ID.
func helloOf(server uint8) link.Hello {
	h := newClient().Hello
	h.Server, h.StoreID = server, "OTHER"
	return h
}

// M12: these requests need no server certificate, so naming a server in them must grant nothing.
func TestOneShotRequestCarriesNoMessages(t *testing.T) {
	t.Parallel()
	all := start(t)
	tx := link.TxOf(7<<32 | 1)
	for _, asks := range []string{link.AskStatus, link.AskScan, link.ID(tx, core.SetOf(1))} {
		h := helloOf(3)
		h.Asks = asks
		var peer link.Peer
		changed := make(chan error, 1000)
		go peer.Dial(t.Context(), &link.Dialer{
			Address: all[0].setup.Servers[0], Greet: func() link.Hello { return h },
			Changed: func(err error) { changed <- err },
		})
		await := func(isUp bool) {
			for late := time.After(time.Minute); ; {
				select {
				case err := <-changed:
					if isUp == (err == nil) {
						return
					}
				case <-late:
					require.FailNow(t, "the connection did not change", "%s: want up = %v", asks, isUp)
				}
			}
		}
		await(true)
		peer.Put(&core.Message{
			Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 3},
			To: core.Role{Kind: core.Acceptor, ID: 1}, Tx: tx, Members: core.SetOf(1),
		}, false)
		await(false)
	}
}

// M5: a server that has not copied the ID ranges of its peers cannot tell whether one is new.
func TestServerRegistersNoRangesBeforeItVotes(t *testing.T) {
	t.Parallel()
	m := newMachines(t)[0]
	m.start()
	m.awaitLog("waiting for peers")
	d := link.Dialer{Address: m.setup.Servers[0]}
	h := helloOf(2)
	h.NewRanges = []uint32{7}
	require.ErrorContains(t, exchange(t, &d, h), errNotReady.Error())
}

// A request that claims no address must be verified against the address on record.
func TestPeerIsVerifiedAgainstAnnouncedAddress(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	all := startTLS(t, a)
	all[2].kill()
	d := link.Dialer{Address: all[0].setup.Servers[0], TLS: a.config("moved", forLocalhost)}
	plain, commit := helloOf(3), helloOf(3)
	require.ErrorContains(t, exchange(t, &d, plain), "certificate is not valid for server 3")
	all[2].moveToLocalhost()
	commit.Replaces, commit.Addresses = link.Replaces, map[int]string{3: all[2].setup.Servers[2]}
	eventually(t, func() bool { return exchange(t, &d, commit) == nil })
	require.NoError(t, exchange(t, &d, plain))
}

func TestCertificateOfIntermediateCAIsValid(t *testing.T) {
	t.Parallel()
	root := newAuthority(t)
	issuer := *root
	issuer.cert, issuer.key = root.sign("issuer", func(c *x509.Certificate) { c.IsCA = true })
	config := issuer.config("server")
	require.Error(t, link.CheckOwnCertificate(config, "127.0.0.1:7501"), "the chain is incomplete")

	var chain []byte
	for _, name := range []string{"server.pem", "issuer.pem"} {
		text, err := os.ReadFile(root.file(name))
		require.NoError(t, err)
		chain = append(chain, text...)
	}
	require.NoError(t, os.WriteFile(root.file("server.pem"), chain, 0o600))
	require.NoError(t, link.CheckOwnCertificate(config, "127.0.0.1:7501"))
}
