//go:build unix

package sqlconn

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPeekSeesClosedConnectionThroughTLS(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	server, err := listener.Accept()
	require.NoError(t, err)
	secure := tls.Client(client, &tls.Config{MinVersion: tls.VersionTLS13})

	require.Equal(t, Quiet, Peek(secure))
	require.Equal(t, Hidden, Peek(struct{ net.Conn }{client}))
	require.Equal(t, Hidden, Peek(nil))
	require.NoError(t, server.Close())
	require.Eventually(t, func() bool { return Peek(secure) == Readable }, time.Minute,
		time.Millisecond)
	require.NoError(t, client.Close())
	require.Equal(t, Readable, Peek(secure))
}
