//go:build unix

package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// hasSeen is a value for scriptedPeer.respond.
func hasSeen(position uint64) func(_, response *link.Hello) error {
	return func(_, response *link.Hello) error {
		response.PeerPosition = position
		return nil
	}
}

// meetLatePeer restarts the server, which votes until server 3 returns with a higher position.
func (c *scriptedCluster) meetLatePeer() {
	c.peers[3].setDown(true)
	c.restart()
	require.True(c.t, c.status().Ready)
	c.peers[3].script(hasSeen(1000))
	c.peers[3].setDown(false)
	elapse(5 * time.Second)
}

// Only the second peer has seen a higher position (M4).
func TestLatePeerStopsStaleServer(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		c.meetLatePeer()
		require.ErrorIs(t, c.stop(), ErrLost)
	})
}

// Compose and Kubernetes restart a server whatever its exit code. By then the peer that knows
// better may be down.
func TestRestartDoesNotClearStaleVerdict(t *testing.T) {
	t.Parallel()
	for _, hasVoted := range []bool{true, false} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.config.Disk, c.config.Data = nil, t.TempDir()
			c.start()
			if hasVoted {
				c.meetLatePeer()
			} else {
				c.peers[1].setDown(true)
				c.peers[3].script(hasSeen(1000))
				c.restart()
			}
			require.ErrorContains(t, c.stop(), "server 3 has seen 1000")

			c.peers[1].setDown(false)
			c.peers[3].setDown(true)
			for _, c.config.Replace = range []bool{false, true} {
				c.start()
				err := c.stop()
				require.ErrorIs(t, err, ErrLost, "has voted: %v", hasVoted)
				require.ErrorContains(t, err, "is marked as stale")
				require.ErrorContains(t, err, "but server 3 has seen 1000", "the runbook asks for it")
			}
		})
	}
}

func TestStaleServerStopsIfMarkerCannotBeWritten(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.config.Disk, c.config.Data = nil, t.TempDir()
		c.start()
		c.peers[3].setDown(true)
		c.restart()
		require.NoError(t, os.Mkdir(filepath.Join(c.config.Data, "stale"), 0o700))
		c.peers[3].script(hasSeen(1000))
		c.peers[3].setDown(false)
		elapse(5 * time.Second)
		require.ErrorIs(t, c.stop(), ErrLost)
		require.Contains(t, c.output(), "cannot mark the data directory as stale")
	})
}

func TestRunningServerWarnsOfLaterCopyAndKeepsVoting(t *testing.T) {
	t.Parallel()
	for _, reconnects := range []bool{true, false} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.start()
			p := c.peers[3]
			hear := func(position uint64) {
				p.script(hasSeen(position))
				if reconnects {
					p.setDown(false)
				}
				elapse(2 * time.Minute)
			}
			position := c.mustRequest(p.hello()).Position
			hear(position)
			require.Empty(t, c.status().Why)

			hear(position + 1)
			require.False(t, c.hasExited())
			require.Equal(t, 1, strings.Count(c.output(), laterCopyProblem))
			client := c.connect(c.hello(oldRange, 1))
			client.send(voteMsg(txIn(oldRange, 1)))
			require.Contains(t, client.take(), core.MsgPhase2b)

			hear(position + 1) // the vote has raised the server's own position
			status := c.status()
			require.Equal(t, laterCopyProblem, status.Why)
			require.True(t, status.Ready)
			require.Equal(t, 2, status.Connected)
		})
	}
}

// The response of a replacement stops the server before it compares any position.
func TestDirectoryThatPredatesReplacementStaysStopped(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.config.Disk, c.config.Data = nil, t.TempDir()
		c.start()
		c.peers[3].script(func(_, h *link.Hello) error {
			h.ReplacedStores = []string{h.StoreID}
			h.StoreID = "X"
			return nil
		})
		c.restart()
		require.ErrorContains(t, c.stop(), "predates the replacement of server 3")

		c.peers[3].setDown(true)
		c.start()
		require.ErrorContains(t, c.stop(), "predates the replacement of server 3")
	})
}

// A full disk or a crash can leave the marker empty.
func TestEmptyMarkerStopsServer(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.config.Disk, c.config.Data = nil, t.TempDir()
		c.start()
		require.NoError(t, os.WriteFile(filepath.Join(c.config.Data, "stale"), nil, 0o600))
		c.restart()
		err := c.stop()
		require.ErrorIs(t, err, ErrLost)
		require.ErrorContains(t, err, "If it has been replaced, leave this process stopped")
	})
}

// A clone must not keep the intact original from starting, once no peer objects to it.
func TestWarningDoesNotMarkDirectory(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.config.Disk, c.config.Data = nil, t.TempDir()
		c.start()
		c.peers[3].script(hasSeen(1000))
		elapse(2 * probeInterval)
		require.Equal(t, laterCopyProblem, c.status().Why)

		c.peers[3].setDown(true)
		c.restart()
		require.False(t, c.hasExited())
		require.True(t, c.status().Ready)
	})
}

// The first response arrives before the server has opened its transaction log again.
func TestHealthyRestartDoesNotWarn(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		position := c.mustRequest(c.peers[3].hello()).Position
		c.peers[1].script(hasSeen(position))
		c.peers[3].script(hasSeen(position))
		c.restart()
		require.True(t, c.status().Ready)
		require.Empty(t, c.status().Why)
	})
}
