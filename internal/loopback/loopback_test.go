package loopback

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPortIsTakenWhileReservedOrInUse(t *testing.T) {
	p, err := Reserve()
	require.NoError(t, err)
	rival := &Port{Number: p.Number}
	require.Error(t, rival.take(), "reserved")

	server, err := net.Listen("tcp", p.Address())
	require.NoError(t, err)
	p.Release()
	require.Error(t, rival.take(), "in use")

	require.NoError(t, server.Close())
	require.NoError(t, rival.take())
	rival.Release()
}
