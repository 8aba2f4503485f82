package compat

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/server"
)

// A rolling restart has left each server with a gap in the transactions of one client. They all
// committed, and the latest 100 are retained. In the aged copy, the sequence numbers above 500 were
// raised by four billion, so the version that wrote it cannot start with it.
func TestServersWithGapsOpen(t *testing.T) {
	for name, latest := range map[string]uint32{"53dc04f8": 1840, "53dc04f8-aged": 4e9 + 1840} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata/gaps", name))))
			run(t, dir, func(c *cluster) {
				for i := range c.peers {
					c.dial(i, &c.peers[i], link.Hello{})
				}
				for seq, want := range map[uint32]core.MsgType{
					30:           core.MsgForgotten, // in the gap of server 1
					latest - 101: core.MsgForgotten, // at the end of the span above it
					latest - 99:  core.MsgCommit,
				} {
					got := c.outcomeOf(core.TxID{Origin: 1013, Epoch: 22916, Seq: seq})
					require.Equal(t, want.String(), got.String(), "transaction %d", seq)
				}
			})
		})
	}
}

// No peer responds, so only the file "stale" can stop the server.
func TestStaleDirectoryStaysRejected(t *testing.T) {
	config := server.Config{
		Cluster: "shop", ID: 3, Data: t.TempDir(), Log: slog.New(slog.DiscardHandler),
	}
	require.NoError(t, os.CopyFS(config.Data, os.DirFS("testdata/stale/53dc04f8")))
	for range config.ID {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer socket.Close()
		config.Servers = append(config.Servers, socket.Addr().String())
		config.Listener = socket
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := server.Run(ctx, config)
	require.ErrorIs(t, err, server.ErrLost)
	require.ErrorContains(t, err, "log position 55, but server 1 has seen 118")
}
